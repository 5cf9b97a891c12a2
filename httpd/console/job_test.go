package console

import (
	"context"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// fakeNode has an empty history.
type fakeNode struct{ Node }

func (fakeNode) History() *history.History { return new(history.History) }

// fakeCaller answers the queries of a page that has no leader.
type fakeCaller struct {
	Caller
	answer func(*fsmpb.Query) (*fsmpb.QueryResult, error)
}

func (c fakeCaller) ReadStale(_ context.Context, q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	return c.answer(q)
}

func fakePage(answer func(*fsmpb.Query) (*fsmpb.QueryResult, error)) *page {
	r := &Request{HTTP: httptest.NewRequest("GET", Path, nil), Node: fakeNode{}, Caller: fakeCaller{answer: answer}}
	p := &page{Request: r, Stale: true, Now: time.Now(), Query: url.Values{}, Form: url.Values{}}
	return p
}

func TestSearchReadsAllPagesAndPutsJobsFirst(t *testing.T) {
	p := fakePage(func(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
		found := &fsmpb.FoundJobs{Next: "m"}
		if c := q.GetFindJobs(); c.After == "m" && c.Key == "order" && c.Group == "" {
			found = &fsmpb.FoundJobs{Jobs: []*fsmpb.PeekedMessage{{Number: 31, Queue: "refund", Source: "ship", State: fsmpb.MessageState_DONE}}}
		} else if c.After != "" {
			found.Next = ""
		}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Found{Found: found}}, nil
	})
	p.Queues = []*queue{{QueueInfo: &fsmpb.QueueInfo{Name: "orders"}}}
	for text, want := range map[string]string{
		"order":   "[{dead Job 1f in refund died in ship  /console/queue/message?id=1f&name=refund ",
		"invoice": "[] [No queue or page has this name, and no job that you may see has exactly this key or ID. A finished job",
	} {
		p.Query.Set("q", text)
		if d, err := search(p); err != nil || !strings.Contains(fmt.Sprint(d), want) {
			t.Errorf("%s gives %v, %v", text, d, err)
		}
	}
}

func TestTimeRangeInAFilter(t *testing.T) {
	now := time.Date(2030, 12, 24, 12, 0, 0, 0, time.FixedZone("", 3600))
	for conditions, want := range map[string]string{
		"after:09:00,before:13:00":          "map[SentAfter:2030-12-24T08:00:00Z SentBefore:2030-12-24T12:00:00Z State:any]",
		"after:2030-12-20 18:00":            "--sent-after 2030-12-20T17:00:00Z",
		"after:2h":                          "SentAfter:2030-12-24T09:00:00Z",
		"age:1h,before:2030-12-23":          "SentBefore:2030-12-22T23:00:00Z",
		"age:9d,before:2030-12-23":          "SentBefore:2030-12-15T11:00:00Z",
		"since-after:2h,since-before:11:00": "map[SinceAfter:2030-12-24T09:00:00Z SinceBefore:2030-12-24T10:00:00Z State:any]",
		"since-after:1h,since-before:2h":    "The time range is empty",
		"after:11:00,before:10:00":          "The time range is empty",
		"after:yesterday at eleven":         "like this: after:09:00",
		"before:-1h":                        "like this: before:09:00",
		"age:10:00":                         "lowest age",
	} {
		f, err := filterOf(strings.Split(conditions, ","), now)
		got := fmt.Sprint(err)
		if err == nil {
			got = fmt.Sprint(f.json, f.flags)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s gives %s, want %s", conditions, got, want)
		}
	}
}

func TestAQueueAtItsRateIsNotStuck(t *testing.T) {
	old := time.Now().Add(-time.Hour).UnixMilli()
	limited, other := &fsmpb.GroupInfo{Ready: 5, OldestMs: old, LimitedUntilMs: 1}, &fsmpb.GroupInfo{Ready: 5, OldestMs: old}
	for name, c := range map[string]struct {
		settings  *fsmpb.QueueSettings
		longPolls uint32
		groups    []*fsmpb.GroupInfo
		want      flag
	}{
		"workers wait":        {&fsmpb.QueueSettings{MaxPerPeriod: 5}, 1, nil, isLimited},
		"nobody receives":     {&fsmpb.QueueSettings{MaxPerPeriod: 5}, 0, nil, isBehind},
		"no rate":             {&fsmpb.QueueSettings{}, 1, nil, isBehind},
		"a group at its rate": {&fsmpb.QueueSettings{MaxPerPeriodPerGroup: 5}, 0, []*fsmpb.GroupInfo{limited}, isLimited},
		"another group waits": {&fsmpb.QueueSettings{MaxPerPeriodPerGroup: 5}, 0, []*fsmpb.GroupInfo{limited, other}, isBehind},
	} {
		p := fakePage(func(*fsmpb.Query) (*fsmpb.QueryResult, error) {
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Groups{Groups: &fsmpb.GroupList{Groups: c.groups}}}, nil
		})
		c.settings.MaxLength, c.settings.MaxLeased = 100, 100
		q := p.newQueue(&fsmpb.QueueInfo{Name: "q", Settings: c.settings, Ready: 10, OldestMs: old, LongPolls: &c.longPolls})
		if q.Flag != c.want || q.IsLate != (c.want == isBehind) {
			t.Errorf("%s: the flag is %q, want %q", name, q.Flag.Text, c.want.Text)
		}
	}
}

func TestWorkersThatRunNothingAreNotBusy(t *testing.T) {
	for running, want := range []flag{hasMuteWorkers, hasBusyWorkers} {
		p := fakePage(nil)
		worker := &cluster.Process{Queues: []cluster.ProcessQueue{{Name: "q"}, {Name: "other", Running: int64(running)}}}
		p.Stale, p.processesByQueue = false, map[string][]*cluster.Process{"q": {worker}}
		if q := p.newQueue(&fsmpb.QueueInfo{Name: "q", Ready: 1, OldestMs: 1, Settings: &fsmpb.QueueSettings{MaxLength: 9}}); q.Flag != want {
			t.Errorf("with %d running jobs, the flag is %q", running, q.Flag.Text)
		}
	}
}
