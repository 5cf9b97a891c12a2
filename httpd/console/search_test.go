package console

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestAGroupSearchThatGivesUpSaysSo(t *testing.T) {
	var asked []string
	p := fakePage(fsm.JobsLevel, func(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
		if q.GetFindJobs().GetKey() == "group:a" {
			found := &fsmpb.FoundJobs{Jobs: []*fsmpb.PeekedMessage{{Number: 1, Queue: "keys"}}}
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Found{Found: found}}, nil
		}
		if q.GetListQueues() != nil {
			all := []*fsmpb.QueueInfo{{Name: "hidden", Ready: 1}, {Name: "long", Delayed: 1e6}}
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queues{Queues: &fsmpb.QueueList{Queues: all}}}, nil
		}
		asked = append(asked, q.GetPeekMessages().GetQueue())
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: &fsmpb.PeekResult{Next: &fsmpb.PeekPosition{}}}}, nil
	})
	p.User = &fsmpb.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_RECEIVE, Pattern: "long"}}}
	p.Query.Set("q", "group:a")
	d, err := search(p)
	if err != nil || fmt.Sprint(asked) != "[long]" {
		t.Errorf("asked %v, %v", asked, err)
	}
	wantTexts(t, fmt.Sprint(d), "Job 1 in keys", "The search is incomplete", "long may have more")
}
