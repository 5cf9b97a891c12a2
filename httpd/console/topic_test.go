package console

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestSubscribingKeepsOtherTopicsAndNamesItsKind(t *testing.T) {
	p := fakePage(nil)
	for name, settings := range map[string]*fsmpb.QueueSettings{
		"q": {Topics: []string{"old"}}, "old": {Topic: 1}, "ordered": {Topic: 1, Fifo: 1}, "secret": {Topic: 1}, "own": {Topic: 1}, "read": {Topic: 1},
	} {
		p.Queues = append(p.Queues, &queue{page: p, QueueInfo: &fsmpb.QueueInfo{Name: name, Settings: settings}})
	}
	p.User = &fsmpb.Caller{Can: []*fsmpb.Right{
		{Verb: fsmpb.Verb_MANAGE, Pattern: "q"}, {Verb: fsmpb.Verb_MANAGE, Pattern: "o*"}, {Verb: fsmpb.Verb_RECEIVE, Pattern: "read"},
	}}
	for topic, kind := range map[string]string{"own": "is blocking", "read": "is not blocking"} {
		a := &action{page: p, in: url.Values{"queue": {"q"}, "other": {topic}}}
		if err := subscribe(a); err != nil {
			t.Fatal(err)
		}
		got, want := fmt.Sprint(a.Fields[0].Options, a.calls[0].body), "[{own own} {read read}] map[nonblocking_topics:[old] topics:[old "+topic+"]]"
		if got != want || !strings.Contains(a.Text, kind) {
			t.Errorf("got %s, want %s: %s", got, want, a.Text)
		}
	}
}

func TestQueuesOfCeleryNeedNoWorkers(t *testing.T) {
	p := fakePage(nil)
	for name, want := range map[string]flag{"shop.celery.chords": {}, "celery.results": {}, "celery": isBehind} {
		if q := p.newQueue(&fsmpb.QueueInfo{Name: name, Ready: 1, OldestMs: 1, Settings: &fsmpb.QueueSettings{MaxLength: 9}}); q.Flag != want {
			t.Errorf("%s has the flag %q", name, q.Flag.Text)
		}
	}
}

func TestUnsubscribingKeepsTheKindOfOtherSubscriptions(t *testing.T) {
	p := fakePage(nil)
	p.Queues = append(p.Queues, &queue{page: p, QueueInfo: &fsmpb.QueueInfo{
		Name: "q", Settings: &fsmpb.QueueSettings{Topics: []string{"a", "b", "c"}}, Topics: &fsmpb.QueueTopics{Blocking: []string{"a"}},
	}})
	a := &action{page: p, in: url.Values{"queue": {"q"}, "other": {"c"}}}
	if err := unsubscribe(a); err != nil || fmt.Sprint(a.calls[0].body) != "map[nonblocking_topics:[b] topics:[a b]]" {
		t.Errorf("%+v, %v", a.calls, err)
	}
}

func TestSendToATopicWithoutSubscribersSaysSo(t *testing.T) {
	for want, subscribers := range map[string][]*fsmpb.Subscriber{"Nobody gets this": nil, "1 message sent": {{}}} {
		topic := &fsmpb.QueueInfo{Name: "t", Settings: &fsmpb.QueueSettings{Topic: 1}, Subscribers: subscribers}
		p := fakePage(func(*fsmpb.Query) (*fsmpb.QueryResult, error) {
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queue{Queue: topic}}, nil
		})
		p.Queues = []*queue{{page: p, QueueInfo: topic}}
		a, got := &action{page: p}, &reply{}
		got.Successful = slices.Grow(got.Successful, 1)[:1]
		a.follow("t", got)
		wantTexts(t, a.done.Text, want)
	}
}
