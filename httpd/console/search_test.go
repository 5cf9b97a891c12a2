package console

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// scanningPage has a cluster in which each query examines one number up to end, and finds the listed jobs.
func scanningPage(end uint64, jobs map[uint64]bool) *page {
	p := fakePage(func(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
		job := func(number uint64) []*fsmpb.PeekedMessage {
			if !jobs[number] {
				return nil
			}
			return []*fsmpb.PeekedMessage{{Number: number, Queue: "mail", Message: &fsmpb.Message{}}}
		}
		if find := q.GetFindJobs(); find != nil {
			return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Found{Found: &fsmpb.FoundJobs{Jobs: job(find.Number)}}}, nil
		}
		number := q.GetSearchJobs().After + 1
		found := &fsmpb.SearchResult{Jobs: job(number), Next: number % end}
		return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Search{Search: found}}, nil
	})
	p.User = &fsmpb.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}
	return p
}

func TestALongScanContinuesAndKeepsItsJobs(t *testing.T) {
	p := scanningPage(4*scanQueries, map[uint64]bool{scanQueries + 1: true, 4 * scanQueries: true})
	address := link("/search", "q", "order=4711")
	for _, want := range []string{
		"Still searching for jobs with order=4711",
		"Still searching, after 1 job with order=4711|Job 1f in mail",
		"Still searching, after 1 job with order=4711|Job 1f in mail",
		"2 jobs with order=4711|Job 1f in mail|Job 78 in mail",
	} {
		p.Query = httptest.NewRequest("GET", address, nil).URL.Query()
		d, err := search(p)
		if err != nil {
			t.Fatal(err)
		}
		var rows []string
		for _, row := range d.(*searchPage).Results {
			rows = append(rows, row.Text)
		}
		if got := strings.Join(rows, "|"); got != want {
			t.Fatalf("%s shows %s, want %s", address, got, want)
		}
		address = d.(*searchPage).Matches.Continue
	}
	if address != "" {
		t.Errorf("a complete search continues at %s", address)
	}
}

// An erasure that stops on its way keeps its dialog, which continues at the cursor.
func TestAnUnfinishedErasureNeverLooksComplete(t *testing.T) { synctest.Test(t, testUnfinishedErasure) }

func testUnfinishedErasure(t *testing.T) {
	requests := 0
	api := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		time.Sleep(erasureTime / 3)
		switch requests++; requests {
		case 2:
			http.Error(w, `{"detail":"There is no leader."}`, http.StatusServiceUnavailable)
		case 3:
			http.Error(w, `{"kept":[{"queue":"refunds","id":"7","reason":"It undoes a charge."}],"next":"n"}`, http.StatusOK)
		case 6:
			http.Error(w, `{"schedules":1}`, http.StatusOK)
		default:
			http.Error(w, `{"jobs":1,"next":"n"}`, http.StatusOK)
		}
	})
	form := url.Values{"do": {"erase"}, "group": {"c17"}}
	for i, want := range []string{
		"There is no leader. The erasure is not finished.",
		"So far, it has deleted 3 jobs and 0 schedules.",
		"Erased 3 jobs and 1 schedule. It had to leave 1 item, including: refunds 7: It undoes a charge.",
	} {
		form.Set("confirmed", "yes")
		form.Set("typed", "erase")
		r := &Request{HTTP: httptest.NewRequest("POST", Path, nil), API: api}
		p := &page{Request: r, ctx: t.Context(), response: &Response{}, Form: form}
		next := p.act()
		a := p.Action
		shown := strings.Join(append([]string{a.Text, a.Problem}, a.Details...), " ")
		if next != "" || !strings.Contains(shown, want) || (a.calls[0].body["after"] == "n") != (i > 0) {
			t.Fatalf("confirmation %d sends %v, leads to %q, and shows: %s", i+1, a.calls[0].body, next, shown)
		}
		form = a.Hidden()
	}
}
