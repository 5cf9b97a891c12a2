package manifest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

// The rights of the caller say which queues and schedules --prune covers. A reviewer has other rights than the caller
// of the real run, so its result must never look as if nothing would be deleted.

// maxForeignNames is the number of names in the note about what belongs to other teams.
const maxForeignNames = 10

// isReviewer reports whether the caller manages none of the queues that the file names, or none at all.
func (p *planner) isReviewer() bool {
	var named []string
	for _, e := range p.sections[queues] {
		named = append(named, e.name)
	}
	for _, e := range p.sections[schedules] {
		named = append(named, e.text("queue"))
	}
	if len(named) == 0 {
		return !rights.ManagesAny(p.can)
	}
	return !slices.ContainsFunc(named, func(name string) bool { return p.may(fsmpb.Verb_MANAGE, name) })
}

// isForeign reports whether a queue and its schedules belong to another team. A reviewer cannot know that.
func (p *planner) isForeign(queue string) bool {
	return !p.reviewer && !p.may(fsmpb.Verb_MANAGE, queue)
}

// requireForPrune reports a deletion for which the caller lacks the right.
func (p *planner) requireForPrune(name, queue string) bool {
	if p.may(fsmpb.Verb_MANAGE, queue) {
		return true
	}
	p.problems.Denied = true
	p.problems.add(p.starts[p.kind], "--prune would delete the %s %s with the right %q, which the caller does not have",
		p.kind.noun, name, "manage "+queue)
	return false
}

// noteUnpruned says what a caller with more rights may delete of the current kind.
func (p *planner) noteUnpruned() {
	if p.reviewer && !p.may(fsmpb.Verb_LOOK, rights.AnyQueue) {
		p.noteOnce("The caller does not see all queues, so --prune may delete more for another caller.")
	}
	if len(p.foreign) == 0 {
		return
	}
	names := strings.Join(p.foreign[:min(len(p.foreign), maxForeignNames)], ", ")
	if more := len(p.foreign) - maxForeignNames; more > 0 {
		names += fmt.Sprintf(" and %d more", more)
	}
	p.noteOnce(fmt.Sprintf("These %s are not in the file, but stay, because the caller cannot manage them: %s.", p.kind.section, names))
	p.foreign = nil
}
