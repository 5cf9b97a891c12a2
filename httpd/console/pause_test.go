package console

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// pausedCluster has one queue without workers.
type pausedCluster struct {
	crowdedCluster
	queue  *fsmpb.QueueInfo
	groups []*fsmpb.GroupInfo
}

func (c pausedCluster) Read(ctx context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	switch q.Op.(type) {
	case *fsmpb.Query_ListQueues:
		list := &fsmpb.QueueList{Queues: []*fsmpb.QueueInfo{c.queue}}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queues{Queues: list}}, nil
	case *fsmpb.Query_ListGroups:
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Groups{Groups: &fsmpb.GroupList{Groups: c.groups}}}, nil
	}
	return c.crowdedCluster.Read(ctx, q)
}

func TestJobPauseIsNoLackOfWorkers(t *testing.T) {
	now, old := time.Now().UnixMilli(), time.Now().Add(-time.Hour).UnixMilli()
	pause := &fsmpb.JobPause{UntilMs: now + 60_000, Job: 0x2a}
	for _, c := range []struct {
		pause   *fsmpb.JobPause
		otherMs int64 // since when the other group waits
		want    string
	}{
		{pause, old, "q Paused by a job .* Job 2a has paused the queue until"},
		{nil, now + 600_000, "q Paused groups .* Jobs have paused 1 group"},
		{nil, old, "q No workers"},
	} {
		node := pausedCluster{crowdedCluster{}, &fsmpb.QueueInfo{
			Name: "q", Settings: &fsmpb.QueueSettings{MaxLength: 9}, Ready: 2, OldestMs: old,
			Pause: c.pause, PausedGroups: 1, PausedReady: 1,
		}, []*fsmpb.GroupInfo{
			{Name: "a", Ready: 1, OldestMs: old, Pause: pause}, {Name: "b", Ready: 1, OldestMs: c.otherMs},
		}}
		r := httptest.NewRequest("GET", Path+"/queue/groups?name=q", nil)
		out, err := Serve(t.Context(), &Request{HTTP: r, Node: node, Caller: node})
		text := regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(string(out.Body), " ")
		want := regexp.MustCompile(c.want + " .* Resume Pause .* a Paused until .* by job 2a")
		if err != nil || !want.MatchString(text) || !strings.Contains(string(out.Body), "id=2a") {
			t.Errorf("the page lacks %q or the link: %v, %s", want, err, text)
		}
	}
}

func TestJobPauseEndsWithResume(t *testing.T) {
	a := &action{page: fakePage(nil), Kind: "resume", in: url.Values{"queue": {"q"}}}
	if err := pauseQueues(a); err != nil || fmt.Sprint(a.calls[0].body) != "map[lift_pauses:true paused:false]" {
		t.Errorf("%+v, %v", a.calls, err)
	}
}

func TestPauseOfASelectionSkipsTopics(t *testing.T) {
	p := fakePage(nil)
	p.Queues = append(p.Queues, &queue{QueueInfo: &fsmpb.QueueInfo{Name: "events", Settings: &fsmpb.QueueSettings{Topic: 1}}})
	a := &action{page: p, Kind: "pause", in: url.Values{"queue": {"a", "events", "b"}}}
	if err := pauseQueues(a); err != nil || len(a.calls) != 2 || a.calls[1].path != "/v1/queues/b" || a.Button != "Pause 2 queues" {
		t.Errorf("%+v, %v", a.calls, err)
	}
}
