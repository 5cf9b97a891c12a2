package queue

import (
	"slices"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// topicList returns the topics of a request, or nil if it leaves them as they are.
func (q *queueSettings) topicList() *fsmpb.TopicList {
	if q.topics == nil {
		return nil
	}
	return &fsmpb.TopicList{Names: *q.topics}
}

func checkQueueNames(field string, names []string) error {
	if slices.ContainsFunc(names, func(name string) bool { return !decode.IsQueueName(name) }) {
		return apierror.Invalid(field, "be a list of the names of queues, each %s", decode.QueueNameRule)
	}
	return nil
}

// subscriberView is the JSON of a subscriber of a topic.
type subscriberView struct {
	Queue     string `json:"queue"`
	Blocking  bool   `json:"blocking"`
	Temporary bool   `json:"temporary"`
}

// ViewOfTopics returns the details that only topics and their subscribers have.
func ViewOfTopics(q *fsmpb.QueueInfo) Object {
	counts := q.GetTopics()
	if q.GetSettings().GetTopic() != 0 {
		o := Object{{"published", counts.GetPublished()}, {"unheard", counts.GetUnheard()}, {"missed", counts.GetMissed()}}
		var all []subscriberView
		for _, one := range q.GetSubscribers() {
			all = append(all, subscriberView{one.Queue, one.Blocking, one.Temporary})
		}
		if all != nil {
			o = append(o, Member{"subscribers", all})
		}
		return o
	}
	if counts == nil && len(q.GetSettings().GetTopics()) == 0 {
		return nil
	}
	return Object{{"blocks_topics", append([]string{}, counts.GetBlocking()...)}, {"missed", counts.GetMissed()}}
}
