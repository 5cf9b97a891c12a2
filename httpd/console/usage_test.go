package console

import (
	"context"
	"fmt"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// crowdedCluster has a low disk, and a large stalled queue that follows maxItems empty ones.
type crowdedCluster struct {
	Node
	Caller
}

func (crowdedCluster) Cluster() cluster.View {
	return cluster.View{Leader: "n1", Members: []cluster.MemberView{{Name: "n1", Up: true, DiskLow: true}}}
}
func (crowdedCluster) Now() time.Time            { return time.Now() }
func (crowdedCluster) History() *history.History { return &history.History{} }
func (crowdedCluster) Processes(context.Context, []*fsmpb.Right, string, uint32) cluster.ProcessList {
	return cluster.ProcessList{}
}

var blockers = map[string]*fsmpb.Blocker{
	"fetch": {Queue: "parse", Limit: "max_length"},
	"parse": {Queue: "ads.store", Limit: "max_bytes", Quota: "ads."},
}

func (crowdedCluster) Read(_ context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	settings, out := &fsmpb.QueueSettings{MaxLength: 9}, &fsmpb.QueryResult{}
	large := &fsmpb.QueueInfo{Name: "crawl", Settings: settings, OpenBytes: 2 << 30, FinishedBytes: 1 << 30, Stalled: true}
	held := &fsmpb.QueueInfo{Name: "bills", Settings: settings, OpenBytes: 1 << 30, Ready: 2, HeldBack: 2}
	switch op := q.Op.(type) {
	case *fsmpb.Query_CheckPrincipal:
		out.Value = &fsmpb.QueryResult_Caller{Caller: &fsmpb.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}}
	case *fsmpb.Query_GetQueue:
		out.Value = &fsmpb.QueryResult_Queue{Queue: large}
		if op.GetQueue.Name == held.Name {
			out.Value = &fsmpb.QueryResult_Queue{Queue: held}
		}
		if by := blockers[op.GetQueue.Name]; by != nil {
			out.Value = &fsmpb.QueryResult_Queue{Queue: &fsmpb.QueueInfo{Name: op.GetQueue.Name, Settings: settings, BlockedBy: by}}
		}
	case *fsmpb.Query_ListQuotas:
		quotas := []*fsmpb.QuotaInfo{{Prefix: "ads.", MaxBytes: 100, FinishedBytes: 95, Trimming: true}}
		out.Value = &fsmpb.QueryResult_Quotas{Quotas: &fsmpb.QuotaList{Quotas: quotas, Counting: true}}
	case *fsmpb.Query_ListQueues:
		list := &fsmpb.QueueList{Queues: []*fsmpb.QueueInfo{held, large}}
		if op.ListQueues.After == "" {
			list = &fsmpb.QueueList{More: true}
			for i := range maxItems {
				list.Queues = append(list.Queues, &fsmpb.QueueInfo{Name: fmt.Sprint("a", i), Settings: settings})
			}
		}
		out.Value = &fsmpb.QueryResult_Queues{Queues: list}
	}
	return out, nil
}

func TestPagesShowSizes(t *testing.T) {
	for _, c := range []struct{ path, want string }{
		{"", "The largest queue is crawl . It holds 3.0 GiB of the 4.0 GiB"},
		{"/usage", "Size crawl Stalled 0 2.0 GiB 1.0 GiB 3.0 GiB bills Held back 2 1.0 GiB 0 B 1.0 GiB Busiest"},
		{"/usage", "still counting"},
		{"/usage", "ads. Deleting results"},
		{"/queue?name=crawl", "crawl Stalled Only one job runs at a time"},
		{"/queue?name=fetch", "fetch Blocked Jobs wait for room in parse, which is at its limit (max_length)"},
		{"/queue?name=parse", "parse Blocked Jobs wait for room in ads.store, whose quota ads. is beyond max_bytes"},
		{"/queue?name=bills", "bills Held back 2 ready jobs cannot begin"},
		{"/queue?name=crawl", "holds 3.0 GiB , of which finished jobs take 1.0 GiB."},
	} {
		node := crowdedCluster{}
		out, err := Serve(t.Context(), &Request{HTTP: httptest.NewRequest("GET", Path+c.path, nil), Node: node, Caller: node})
		text := regexp.MustCompile(`(<[^>]*>|\s)+`).ReplaceAllString(string(out.Body), " ")
		if err != nil || !strings.Contains(text, c.want) {
			t.Errorf("%s lacks %q: %v, %s", c.path, c.want, err, text)
		}
	}
}

func TestLargestPrefixesLeaveNothingOut(t *testing.T) {
	var s storage
	for name, bytes := range map[string]int64{"webhooks.send": 89, "team-red.a": 3, "team-red.b": 2, "team-blue.a": 4, "mail": 1} {
		s.Largest = append(s.Largest, &queue{QueueInfo: &fsmpb.QueueInfo{Name: name, OpenBytes: bytes}})
	}
	if got, want := fmt.Sprint(s.Teams()), "[{webhooks. 1 89} {team-red. 2 5} {team-blue. 1 4} { 1 1}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
