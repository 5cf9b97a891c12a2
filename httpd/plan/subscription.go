package plan

import "slices"

func (u *update) addSubscriptions(topics []string) {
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
	if q.App == "" && q.Tags[appTag] == "" {
		return
	}
	u.recordEnded(topics)
	for _, topic := range topics {
		u.untag(endedTag + topic)
	}
}

// recordEnded marks the subscriptions that end if only topics stay.
func (u *update) recordEnded(topics []string) {
	for _, topic := range without(u.have.Topics, topics) {
		u.tag(endedTag+topic, "sync")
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
