package plan

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/setting"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

func (p *planner) queue(q *Queue) {
	have := p.cluster.Queues[q.Name]
	switch {
	case p.cluster.Hidden[q.Name]:
		p.hidden(q)
	case have == nil:
		p.create(q)
	case !p.fits(q, have):
	case p.Mode == Create:
		p.compare(q, have)
	case p.onlyAdds():
		u := newUpdate(have)
		u.addSubscriptions(q.Topics)
		p.addUpdate(u, p.wave(q), false)
		if p.Mode == Work {
			p.addLimits(q, have)
		}
	default:
		p.addUpdate(p.match(q, have), p.wave(q), false)
	}
}

// inspect finds out which later sends will need a plan.
func (p *planner) inspect(q *Queue) {
	switch have := p.cluster.Queues[q.Name]; {
	case p.cluster.Hidden[q.Name]:
		p.Unready = append(p.Unready, q.Topics...)
	case have == nil:
		p.Unready = append(append(p.Unready, q.Name), q.Topics...)
	case p.fits(q, have):
		p.Unready = append(p.Unready, without(have.notEnded(q.Topics), have.Topics)...)
	}
}

// hidden lets a sender or worker skip the queues that its API key cannot see, because an operator may have set them up.
func (p *planner) hidden(q *Queue) {
	switch {
	case p.Mode == Work && p.needs[q.Name]:
		p.refuse(q.Name, "", errcode.Forbidden, "receive %s", q.Name)
	case !p.onlyAdds():
		p.refuse(q.Name, "", errcode.Forbidden, "manage %s", q.Name)
	case p.Mode == Send && p.wouldMiss(q):
		p.note("The API key may not read the subscriber %s, which misses messages unless sync or its worker has set it up.", q.Name)
	}
}

func (p *planner) create(q *Queue) {
	fields, tags := q.Fields(), q.wantedTags()
	if q.App != "" {
		maps.Copy(tags, q.record(fields))
		if tags[stateTag] = synced; p.onlyAdds() {
			tags[stateTag] = created
		}
		if !p.cluster.HasRecordField && !haveRoom(tags) {
			tags = q.wantedTags()
		}
	}
	fields["tags"] = tags
	if len(q.NonblockingTopics) > 0 { // only an update takes it
		delete(fields, "topics")
		later := Fields{"topics": q.Topics, "nonblocking_topics": q.NonblockingTopics}
		p.add(Step{Kind: OfQueue, Name: q.Name, Queue: q.Name, Fields: later, Wave: afterQueues})
	}
	p.add(Step{Kind: OfQueue, Name: q.Name, Queue: q.Name, IsNew: true, Fields: fields, Wave: p.wave(q)})
}

func (p *planner) wave(q *Queue) (wave int) {
	if q.on("topic") || q.on("limiter") {
		return firstWave
	}
	for ; wave < limits.MaxDeadLetterChain; wave++ {
		name := q.deathTarget()
		if q = p.declared[name]; q == nil && p.cluster.Queues[name] != nil {
			q = &p.cluster.Queues[name].Queue
		}
		if q == nil {
			break
		}
	}
	return wave
}

// fits reports whether an existing queue can become the declared one.
func (p *planner) fits(q *Queue, have *LiveQueue) bool {
	if have.Refusal != "" {
		p.refuse(q.Name, "name", errcode.QueueExists, "%s", strings.TrimSuffix(have.Refusal, "."))
		return false
	}
	for _, fixed := range []string{"fifo", "topic", "limiter"} {
		// Without its topic or limiter, a caller would lose jobs or limits. A send that needs fifo fails by itself.
		if have.on(fixed) != q.on(fixed) && (q.isWhole() || p.IsFile || q.on(fixed) && (fixed != "fifo" || !p.onlyCreates())) {
			p.refuse(q.Name, fixed, errcode.QueueExists,
				"the queue %s exists with %s: %t, which cannot change: use another name, or delete it", q.Name, fixed, have.on(fixed))
			return false
		}
	}
	return true
}

// compare tells a plain client how an existing queue differs from what it has asked for.
func (p *planner) compare(q *Queue, have *LiveQueue) {
	if missing := without(have.notEnded(q.Topics), have.Topics); len(missing) > 0 && p.Mode == Create {
		p.refuse(q.Name, "topics", errcode.QueueExists, "the queue %s exists, and does not subscribe to %s: update its topics to %s",
			q.Name, strings.Join(missing, ", "), shown(union(have.Topics, missing)))
	}
	u := newUpdate(have)
	for _, s := range append([]queueSetting{{name: "fifo", initial: false}}, settings...) {
		if value := q.Settings[s.name]; value != nil {
			u.set(s, value)
		}
	}
	if q.Topics != nil && len(without(have.Topics, q.Topics)) > 0 {
		u.setTopics(union(q.Topics), nil)
	}
	u.setTags(q.Tags, q.SQSAttributes, false)
	if len(u.lines) > 0 {
		p.note("The queue %s exists with other settings. An update changes them, so run one for each deploy, not at each start: %s.",
			q.Name, strings.Join(u.lines, "; "))
	}
}

// match returns the update that gives a queue its declaration.
func (p *planner) match(q *Queue, have *LiveQueue) *update {
	u, wanted := newUpdate(have), q.wanted()
	for _, s := range settings {
		switch {
		case q.Settings[s.name] != nil, wanted[s.name] != nil && q.isWhole():
			u.set(s, wanted[s.name])
		case p.isRemoved(q, have, s):
			if u.set(s, s.in(wanted)); q.App != "" && have.hasTag(settingTag+s.name) {
				u.tag(settingTag+s.name, "")
			}
		}
	}
	if longest := settingNamed("max_retry_delay"); u.fields["retry_delay"] != nil && (p.IsFile || q.isWhole() || q.Settings[longest.name] != nil) {
		u.fields[longest.name] = longest.in(wanted) // or the node would choose it
	}
	if p.IsFile {
		p.matchFile(q, u)
	}
	p.matchSubscriptions(q, u)
	if p.Mode == Sync || p.Mode == Preview {
		p.refuseRenamedLimiter(q, have.text("limited_by"))
	}
	tags := q.wantedTags()
	if p.Mode == Work { // several applications can listen to one queue
		delete(tags, appTag)
	}
	u.setTags(tags, q.SQSAttributes, p.IsFile)
	if q.App != "" {
		for name, value := range q.record(u.after()) {
			u.tag(name, value)
		}
		u.tag(stateTag, synced)
	}
	return u
}

// refuseRenamedLimiter refuses to exchange a limiter that an App no longer declares for one that it adds.
func (p *planner) refuseRenamedLimiter(q *Queue, old string) {
	added := q.text("limited_by")
	live := p.cluster.Queues[added]
	isNew := p.declared[added] != nil && (live == nil || live.Tags[stateTag] == created)
	if isNew && q.isOfItsApp(old) && p.declared[old] == nil && !slices.Contains(p.Remote, old) {
		p.refuse(q.Name, "limited_by", apierror.CodeStrandsJobs, "%s would be limited by %s instead of %s, and the new limiter lacks "+
			"the used rates, the pauses and the members of other apps. Keep the old name. To exceed the limit until all members have "+
			"moved and a rate period has passed, run this with prune", q.Name, added, old)
	}
}

// isRemoved reports whether a setting that is not declared returns to its default. Without Prune it stays, because the rollback of
// a deploy would otherwise lift a limit under its backlog. A value that an operator has set stays, too.
func (p *planner) isRemoved(q *Queue, have *LiveQueue, s queueSetting) bool {
	value := s.in(have.Settings)
	target, _ := value.(string)
	return p.IsFile || s.isLimit && q.isOfItsApp(target) ||
		p.Mode == Prune && q.App != "" && recorded(value) != "" && have.Tags[settingTag+s.name] == recorded(value)
}

// matchFile pauses a queue if the file says so. A file never resumes one.
func (p *planner) matchFile(q *Queue, u *update) {
	if q.on("paused") {
		u.set(queueSetting{name: "paused", initial: false}, true)
	} else if u.have.on("paused") {
		p.notePaused(OfQueue, q.Name)
	}
}

func (p *planner) notePaused(kind Kind, name string) {
	p.note("The %s %s stays paused. To continue: fastqueue %[1]s resume %[2]s.", kind, name)
}

// setTags adds tags and SQS attributes. With areAll, it removes the others, except for the record of an App.
func (u *update) setTags(tags, attributes map[string]string, areAll bool) {
	before, after := maps.Clone(u.have.Tags), map[string]string{}
	for name, value := range u.have.Tags {
		_, isWanted := tags[name]
		switch {
		case isWanted:
		case setting.IsRecordEntry(name) && (!areAll || tags[appTag] != "" || u.have.Tags[appTag] == ""):
			delete(before, name)
		case areAll:
			u.untag(name)
		default:
			after[name] = value
		}
	}
	for name, value := range tags {
		u.tag(name, value)
		after[name] = value
	}
	if !maps.Equal(before, after) {
		u.lines = append(u.lines, line("tags", before, after))
	}

	changes := map[string]string{} // an empty value removes an attribute
	for name := range u.have.SQSAttributes {
		if areAll {
			changes[name] = ""
		}
	}
	maps.Copy(changes, attributes)
	maps.DeleteFunc(changes, func(name, value string) bool { return u.have.SQSAttributes[name] == value })
	if len(changes) > 0 {
		u.fields["sqs_attributes"], u.lines = changes, append(u.lines, line("sqs_attributes", u.have.SQSAttributes, attributes))
	}
}

// addLimits gives a queue the declared limits that it has never had, because a new worker can start before its sync.
// It also starts the record of an older queue, and lists what only sync may change.
func (p *planner) addLimits(q *Queue, have *LiveQueue) {
	u, isRecorded := newUpdate(have), have.hasTag(stateTag)
	if q.App != "" && p.mayManage(q.Name) {
		for _, s := range settings {
			if value := q.Settings[s.name]; value != nil && isRecorded && s.isLimit && have.canAdd(q, s) {
				u.set(s, value)
			}
		}
		for name, value := range q.record(u.after()) {
			// Only a sync says that an App has a topic, because it must notice a new one.
			if name != TopicTag(q.App) && (!isRecorded || u.fields[strings.TrimPrefix(name, settingTag)] != nil) {
				u.tag(name, value)
			}
		}
		if q.isJobType() && !have.hasTag(appTag) {
			u.tag(appTag, q.App)
			u.tag(stateTag, created)
		} else if !isRecorded {
			u.tag(stateTag, synced)
		}
		p.addUpdate(u, afterQueues, true)
	}
	if q.App == "" {
		p.compare(q, have)
		return
	}
	rest := p.match(q, have)
	if len(rest.lines) == 0 {
		return
	}
	text := fmt.Sprintf("The queue %s differs from the code. Run sync to change it: %s.", q.Name, strings.Join(rest.lines, "; "))
	if limiter, _ := rest.fields["limited_by"].(string); limiter != "" {
		text += fmt.Sprintf(" Until then, its jobs run without the limits of %s.", limiter)
	}
	p.Notes = append(p.Notes, text)
}

// canAdd reports whether a queue has never had a limit, and can get it as q declares it without a change of another one.
func (q *LiveQueue) canAdd(declared *Queue, s queueSetting) bool {
	if q.hasTag(settingTag+s.name) || !isSame(s.in(q.Settings), s.initial) {
		return false
	}
	switch period := settingNamed("rate_period"); s.name {
	case "on_dead":
		return q.deathTarget() == ""
	case period.name:
		return q.number("max_per_period")+q.number("max_per_period_per_group") == 0
	case "max_per_period", "max_per_period_per_group":
		return period.in(q.Settings) == period.in(declared.wanted()) || q.canAdd(declared, period)
	}
	return true
}

func without(names, others []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(others, name) })
}

// union returns the names as the cluster stores them.
func union(lists ...[]string) []string {
	return append([]string{}, slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))...)
}
