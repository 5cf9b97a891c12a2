package plan

import (
	"fmt"
	"maps"
	"slices"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// Undeclared is a job type of an App that its code no longer declares.
type Undeclared struct {
	Name     string `json:"name"`
	OpenJobs int64  `json:"open_jobs"`
}

// Apps returns the Apps to which the declarations belong.
func (d *Declarations) Apps() []string {
	apps := []string{d.App}
	for _, q := range d.Queues {
		apps = append(apps, q.App)
	}
	return without(union(apps), []string{""})
}

func (p *planner) undeclared() {
	apps, isRemote := setOf(p.Apps()), setOf(p.Remote)
	for _, name := range p.Remote {
		if p.cluster.Queues[name] == nil && !p.cluster.Hidden[name] && p.declared[name] == nil {
			p.note("There is no queue %s yet. Another program creates it, so start its worker or run its sync.", name)
		}
	}
	running := map[string][]*Schedule{}
	for _, name := range slices.Sorted(maps.Keys(p.cluster.Schedules)) {
		s := p.cluster.Schedules[name]
		if q := p.cluster.Queues[s.Queue]; q != nil && !s.Paused && s.IsOf(q.Tags[appTag]) && !slices.ContainsFunc(p.Schedules, func(d Schedule) bool { return d.Name == name }) {
			running[s.Queue] = append(running[s.Queue], s)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(p.cluster.Queues)) {
		q, declared := p.cluster.Queues[name], p.declared[name]
		// Spring can still have the bean of a queue whose listener is gone.
		isHandled := isRemote[name] || declared != nil && (declared.App != "" || p.IsFile || len(declared.Topics) > 0)
		if apps[q.Tags[appTag]] && !isHandled {
			p.abandon(q, running[name])
		}
		if declared == nil && q.on("topic") && q.Refusal == "" && p.IsSync() {
			for _, app := range slices.Sorted(maps.Keys(apps)) {
				if q.hasTag(TopicTag(app)) {
					p.abandonTopic(q, app)
				}
			}
		}
	}
}

// abandon never deletes the queue, and only Prune stops what feeds it, because the code may only lack an import.
func (p *planner) abandon(q *LiveQueue, schedules []*Schedule) {
	open := q.MessageCount - q.Dead
	p.Undeclared = append(p.Undeclared, Undeclared{q.Name, open})
	work, empty := fmt.Sprintf("%d open jobs", open), "is empty"
	if q.Schedules > 0 {
		work += fmt.Sprintf(" and %d customer schedules", q.Schedules)
		empty += " and you have moved or deleted its customer schedules, which still send jobs"
	}
	if open+q.Schedules > 0 && q.Tags[stateTag] != removed && p.Mode != Work && p.Mode != Prune {
		if added := p.addedJobType(q.Tags[appTag]); added != "" {
			p.refuse(added, "name", apierror.CodeStrandsJobs, "the code adds %s, and no longer has %s, whose %s would never run. "+
				"Keep that name, or declare it as well until its queue %s. To leave those jobs, run this with prune",
				added, q.Name, work, empty)
		}
	}
	if p.Mode != Work {
		u := newUpdate(q)
		if p.Mode == Prune {
			u.setTopics([]string{}, nil)
			u.recordEnded(nil)
			for _, s := range schedules {
				p.pause(s)
			}
		}
		u.tag(stateTag, removed)
		p.addUpdate(u, lastWave, false)
	}
	if open+q.Schedules == 0 && p.Mode == Prune {
		return
	}
	text := fmt.Sprintf("No job type handles %s, which has %s.", q.Name, work)
	if p.Mode != Prune && len(q.Topics)+len(schedules) > 0 {
		text += " Its subscriptions and schedule still run until a sync with prune."
	}
	if p.Mode == Work {
		text += " A newer version may have declared it."
	}
	p.note("%s Check for a missing import. After a rename, declare a job with the old name. Otherwise delete the queue when it %s.", text, empty)
}

// addedJobType returns a job type of an App that the last sync did not have, or nothing.
func (p *planner) addedJobType(app string) string {
	for _, q := range p.Queues {
		have := p.cluster.Queues[q.Name]
		if q.App == app && q.isJobType() && (have == nil || !have.hasTag(appTag) || have.Tags[stateTag] == created || have.Tags[stateTag] == removed) {
			return q.Name
		}
	}
	return ""
}

// abandonTopic refuses to exchange a topic of an App for a new one while the queues of other programs subscribe to it. Those of the
// App itself have their own check in refuseRenamedTopic.
func (p *planner) abandonTopic(topic *LiveQueue, app string) {
	others := topic.NeededBy.Subscribers // also counts the queues that the caller cannot see
	for _, q := range p.cluster.Queues {
		if q.Tags[appTag] == app && q.number("delete_when_idle") == 0 && slices.Contains(q.Topics, topic.Name) {
			others--
		}
	}
	u := newUpdate(topic)
	if others <= 0 {
		u.untag(TopicTag(app))
		p.addUpdate(u, lastWave, false)
		return
	}
	isRemote := slices.Contains(p.Remote, topic.Name)
	if added := p.addedTopic(app); added != "" && topic.Tags[TopicTag(app)] != removed && p.Mode != Prune && !isRemote {
		p.refuse(added, "name", apierror.CodeStrandsJobs, "the code adds the topic %s, and no longer has %s, whose subscribers in "+
			"other programs (%d) would miss the events. Keep that name, or declare both topics until those programs subscribe to the "+
			"new one. To leave them without events, run this with prune", added, topic.Name, others)
	}
	if !isRemote {
		p.note("The code no longer has the topic %s, which still has subscribers in other programs (%d).", topic.Name, others)
	}
	u.tag(TopicTag(app), removed)
	p.addUpdate(u, lastWave, false)
}

// addedTopic returns a topic of an App that the last sync did not have, or nothing.
func (p *planner) addedTopic(app string) string {
	for _, q := range p.Queues {
		have := p.cluster.Queues[q.Name]
		wasSynced := have != nil && have.hasTag(TopicTag(app)) && have.Tags[TopicTag(app)] != removed && have.Tags[stateTag] != created
		if q.App == app && q.isOwnTopic() && !wasSynced {
			return q.Name
		}
	}
	return ""
}
