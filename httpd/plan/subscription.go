package plan

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

func (u *update) addSubscriptions(topics []string) {
	if added := without(u.have.notEnded(topics), u.have.Topics); len(added) > 0 && len(u.have.Topics) > 0 {
		u.tag(addedTag, added[0])
	}
	u.setTopics(union(u.have.Topics, u.have.notEnded(topics)), u.have.nonblocking())
}

// notEnded leaves out the subscriptions that a sync has ended.
func (q *LiveQueue) notEnded(topics []string) []string {
	return slices.DeleteFunc(slices.Clone(topics), func(topic string) bool { return q.hasTag(endedTag + topic) })
}

func (q *LiveQueue) nonblocking() []string { return without(q.Topics, q.BlocksTopics) }

func (p *planner) matchSubscriptions(q *Queue, u *update) {
	have, topics := u.have, union(q.Topics)
	switch {
	case p.IsFile:
		u.setTopics(topics, q.NonblockingTopics)
		p.matchBlocking(q, u)
	case q.isWhole() || q.App != "" && have.hasTag(topicsTag):
		u.setTopics(topics, have.nonblocking())
	default:
		topics = union(have.Topics, topics)
		u.setTopics(topics, have.nonblocking())
	}
	if p.Mode == Sync || p.Mode == Preview {
		p.refuseRenamedTopic(q.Name, have, topics)
	}
	u.untag(addedTag)
	if q.App == "" && q.Tags[appTag] == "" {
		return
	}
	u.recordEnded(topics)
	for _, topic := range topics {
		u.untag(endedTag + topic)
	}
}

// refuseRenamedTopic refuses to exchange one topic of a queue for another, because senders with the old code still publish to the
// old one. If both are declared and the new one has had its sync, the queue only chooses other events.
func (p *planner) refuseRenamedTopic(queue string, have *LiveQueue, topics []string) {
	before := without(have.Topics, []string{have.Tags[addedTag]})
	for _, added := range without(topics, before) {
		live := p.cluster.Queues[added]
		isNew := p.declared[added] != nil && (live == nil || live.Tags[stateTag] == created)
		for _, ended := range without(before, topics) {
			if isNew || p.declared[ended] == nil && !slices.Contains(p.Remote, ended) {
				p.refuse(queue, "topics", apierror.CodeStrandsJobs, "%s would subscribe to %s instead of %s, and miss the events of "+
					"senders that still run the old code. Name both topics until the last of them has stopped. To give up those "+
					"events, run this with prune", queue, added, ended)
				return
			}
		}
	}
}

// recordEnded marks the subscriptions that end if only topics stay. The record keeps as many as a queue can have topics, and
// forgets the oldest ones.
func (u *update) recordEnded(topics []string) {
	ended := without(u.have.Topics, topics)
	if len(ended) == 0 {
		return
	}
	numberOf := func(tag string) int {
		n, _ := strconv.Atoi(u.have.Tags[tag]) // the records of earlier releases have a word, and are the oldest
		return n
	}
	var earlier []string
	newest := 0
	for _, tag := range slices.Sorted(maps.Keys(u.have.Tags)) {
		topic, isEnded := strings.CutPrefix(tag, endedTag)
		if isEnded && !slices.Contains(topics, topic) && !slices.Contains(ended, topic) {
			earlier, newest = append(earlier, tag), max(newest, numberOf(tag))
		}
	}
	for _, topic := range ended {
		u.tag(endedTag+topic, strconv.Itoa(newest+1))
	}
	slices.SortStableFunc(earlier, func(a, b string) int { return cmp.Compare(numberOf(a), numberOf(b)) })
	excess := min(len(earlier), max(0, len(earlier)+len(ended)-limits.MaxTopics))
	for _, tag := range earlier[:excess] {
		u.untag(tag)
	}
}

// setTopics changes the subscriptions if they differ. Naming one again makes it blocking, unless it is in nonblocking.
func (u *update) setTopics(topics, nonblocking []string) {
	if !slices.Equal(topics, u.have.Topics) {
		u.nameTopics(topics, nonblocking, line("topics", u.have.Topics, topics))
	}
}

func (u *update) nameTopics(topics, nonblocking []string, line string) {
	u.fields["topics"], u.lines = topics, append(u.lines, line)
	if stay := without(topics, without(topics, nonblocking)); len(stay) > 0 {
		u.fields["nonblocking_topics"] = stay
	}
}

// matchBlocking names the topics again if that changes the kind of a subscription, so that a topic's owner can rely on a file.
func (p *planner) matchBlocking(q *Queue, u *update) {
	for _, topic := range u.have.Topics {
		blocks, mustNot := slices.Contains(u.have.BlocksTopics, topic), slices.Contains(q.NonblockingTopics, topic)
		switch {
		case !slices.Contains(q.Topics, topic):
		case blocks && mustNot:
			u.nameTopics(union(q.Topics), q.NonblockingTopics, "the subscription to "+topic+" stops blocking")
		case !blocks && !mustNot && p.mayManage(topic):
			u.nameTopics(union(q.Topics), q.NonblockingTopics, "the subscription to "+topic+" becomes blocking")
		}
	}
}
