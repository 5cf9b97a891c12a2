package console

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestAGroupSearchThatGivesUpSaysSo(t *testing.T) {
	var asked []string
	p := fakePage(func(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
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

func TestSearchForACeleryTask(t *testing.T) {
	const id = "0b5f1c1e-7d1a-4c57-9d0e-3f6a2b8c9d10"
	var asked []string
	p := fakePage(func(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
		if q.GetListQueues() != nil {
			var all []*fsmpb.QueueInfo
			for _, name := range []string{"hidden", "shop.celery.results", "shop.long", "shop.mail"} {
				all = append(all, &fsmpb.QueueInfo{Name: name, Delayed: 1})
			}
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Queues{Queues: &fsmpb.QueueList{Queues: all}}}, nil
		}
		peek, found := q.GetPeekMessages(), &fsmpb.PeekResult{}
		if peek == nil {
			return &fsmpb.QueryResult{}, nil
		}
		asked = append(asked, peek.Queue)
		switch wanted := peek.Filter.Attributes[0]; {
		case peek.Queue == "shop.long":
			found.Next = &fsmpb.PeekPosition{}
		case wanted.Name == "id" && wanted.GetStringValue() == id:
			found.Messages = []*fsmpb.PeekedMessage{{Number: 7, Message: &fsmpb.Message{}}}
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: found}}, nil
	})
	p.User = &fsmpb.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_RECEIVE, Pattern: "shop.*"}}}
	for _, c := range []struct{ text, asked, first string }{
		{id, "[shop.long shop.mail]", "Job 7 in shop.mail"},
		{"id=" + id, "[shop.long shop.mail]", "Job 7 in shop.mail"},
		{"id=other", "[shop.long shop.mail]", "shop.long may have more"},
		{"Workers", "[]", "Workers"},
	} {
		asked = nil
		p.Query.Set("q", c.text)
		d, err := search(p)
		if err != nil {
			t.Fatal(err)
		}
		rows := d.(*searchPage).Results
		if fmt.Sprint(asked) != c.asked || len(rows) == 0 || rows[0].Text != c.first {
			t.Errorf("%s: asked %v, and found %v", c.text, asked, rows)
		}
	}
}
