package fsm

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// Most faults are where two features meet. TestFeaturesMeet makes sure that the random commands get
// there: for each pair of features, some job must have both during its life.

// jobFeature says whether a job has a feature now.
type jobFeature struct {
	name string
	has  bool
}

func (m *model) featuresOf(q *modelQueue, x *modelMessage) []jobFeature {
	o, runs := q.settings, x.place == "leased"
	sends := func(e *fsmpb.Step) bool { return e.Kind == stepEntry && e.Sent > 0 }
	hasKey := !x.claimsKey || x.parent == nil && !x.isNotice // only a claim can give those a key
	return []jobFeature{
		{"step", x.has(stepEntry)},
		{"wait", x.wait != nil && x.wait.kind != callEntry},
		{"signal", x.has(signalEntry)},
		{"parent", x.has(callEntry)},
		{"child", x.parent != nil},
		{"key", hasKey && x.key != ""},
		{"replaced", hasKey && x.replacedBy != 0},
		{"replacement", hasKey && (x.waitsFor != 0 || x.position != 0 && x.restarts == 0)},
		{"set", x.member != nil},
		{"copy", x.topic != ""},
		{"priority", x.priority != 0 && (o.Fifo == 0 || x.priority != jobstate.UndoPriority && x.priority != jobstate.PassingPriority)}, // the cluster gives those
		{"dead", x.place == "dead"},
		{"dead letter", x.source != ""},
		{"returned by ID", x.returnedByID},
		{"kept result", q.keeps(x) > 0},
		{"pause", m.paused},
		{"pause by a job", q.pause != nil || q.isPaused(x.group)},
		{"task", m.activeTask(q) != nil},
		{"tries", len(x.tries) > 0},
		{"resumes", x.resumes},
		{"postponed", x.postponed > 0},
		{"hidden record", x.hasHiddenRecord()},
		{"step that sends", slices.ContainsFunc(x.entries, sends)},
		{"other names", x.wait != nil && len(x.wait.others) > 0},
		{"stop", x.stop != nil},
		{"timeout of a call", x.deadlineMS() != 0},
		{"restart", x.restarts > 0},
		{"saga", x.isSaga()},
		{"sent signal", hasKey && x.hasSends()},
		{"once", hasKey && x.once},
		{"on_dead", x.place == "dead" && o.OnDead != ""},
		{"notice", x.isNotice},
		{"fifo", o.Fifo != 0},
		{"keys of groups", o.DeduplicatePerGroup != 0},
		{"retention", o.RetentionS > 0},
		{"temporary queue", q.isTemporary()},
		{"fresh attempts", o.FreshAttempts != 0 && x.source != ""},
		{"rate", runs && o.MaxPerSecond+o.MaxPerPeriod > 0},
		{"rate of a group", runs && x.group != "" && o.MaxPerPeriodPerGroup > 0},
		{"leases of a group", runs && x.group != "" && o.MaxLeasedPerGroup > 0},
		{"limiter", o.LimitedBy != ""},
	}
}

func (x *modelMessage) hasHiddenRecord() bool {
	return slices.ContainsFunc(x.entries, func(e *fsmpb.Step) bool { return e.HiddenMs != 0 })
}

// impossiblePairs lists the features that no job can have together.
var impossiblePairs = []struct {
	these, those []string
	reason       string
}{
	{[]string{"child"}, []string{"copy"}, "a call cannot go to a topic"},
	{
		[]string{"child", "copy", "notice"}, []string{"key", "replaced", "replacement", "once", "sent signal"},
		"such jobs have no key",
	},
	{[]string{"notice"}, []string{"child", "copy", "set", "priority"}, "a notice has only a content and a group"},
	{[]string{"once"}, []string{"replacement"}, "a send has one value of IfExists"},
	{[]string{"copy"}, []string{"set"}, "a topic rejects members of sets"},
	{
		[]string{"fifo", "keys of groups"}, []string{"replaced", "replacement", "priority"},
		"FIFO queues reject these options, and only they have keys of groups",
	},
}

// reach counts the pairs of features and the situations that have occurred, by their names.
type reach map[string]int

// note counts a situation that pairs cannot describe. TestFeaturesMeet requires each of them.
func (m *model) note(situation string, occurs bool) {
	if occurs {
		m.reach[situation]++
	}
}

// requiredCases returns all pairs, warnings and situations with the count 0. It finds the situations
// in the source, because the random commands may not even get to a call of note.
func requiredCases(t *testing.T) reach {
	cases := reach{}
	all := newModel(defaultBudgets).featuresOf(&modelQueue{settings: &fsmpb.QueueSettings{}}, &modelMessage{})
	for i, a := range all {
		for _, b := range all[:i] {
			cases[pairName(a.name, b.name)] = 0
		}
	}
	files, _ := filepath.Glob("model_*_test.go")
	named := regexp.MustCompile(`(?:m\.note\(|\tWarn\w+ += )"([^"]+)"`)
	for _, file := range append(files, "errcode/warning.go") {
		source, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, match := range named.FindAllSubmatch(source, -1) {
			cases[string(match[1])] = 0
		}
	}
	return cases
}

func pairName(a, b string) string { return min(a, b) + " with " + max(a, b) }

// countPairs counts each pair once for each job.
func (m *model) countPairs() {
	for _, q := range m.queues {
		for _, x := range q.messages[:min(len(q.messages), 40)] { // longer queues have equal jobs
			all := m.featuresOf(q, x)
			for i, feature := range all {
				if !feature.has || x.features&(1<<i) != 0 {
					continue
				}
				for j, other := range all {
					if x.features&(1<<j) != 0 {
						m.reach[pairName(feature.name, other.name)]++
					}
				}
				x.features |= 1 << i
			}
		}
	}
}

func (r reach) dropImpossible(t *testing.T) {
	for _, p := range impossiblePairs {
		for _, a := range p.these {
			for _, b := range p.those {
				if r[pairName(a, b)] > 0 {
					t.Errorf("a job has %s, although %s", pairName(a, b), p.reason)
				}
				delete(r, pairName(a, b))
			}
		}
	}
}
