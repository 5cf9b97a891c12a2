package fsm

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

const searchedJobs = 1_000_000

// withKeptJobs returns queues that keep searchedJobs jobs with JSON bodies. The queues have taken turns, as those of an App do.
func withKeptJobs(b *testing.B, queues int) *driver {
	d, random := newDriver(b, b.TempDir()), rand.New(rand.NewPCG(1, 2))
	for q := range queues {
		d.apply(keepingQueue(fmt.Sprint("q", q), 86_400))
	}
	const perTurn = 10
	for turn := range searchedJobs / perTurn {
		name := fmt.Sprint("q", turn%queues)
		sent := send(name, perTurn)
		for _, m := range sent.GetSendMessage().Messages {
			body := []byte(`{"items":[`)
			for len(body) < 230 {
				body = fmt.Appendf(body, `{"sku":"%x","count":%d},`, random.Uint32(), random.IntN(10))
			}
			m.Content = encode(&fsmpb.Content{Body: string(body) + `{}]}`})
		}
		d.apply(finishReceived(name, d.apply(sent, receive(name, perTurn))[1], `{"ok":true}`))
	}
	if kept := d.fsm.FinishedJobs(); kept != searchedJobs {
		b.Fatalf("%d jobs are kept", kept)
	}
	return d
}

// BenchmarkSearch measures the queries of the console: a page of a list, a search that finds nothing, and a job by its ID.
// It also measures whole scans of all queues.
func BenchmarkSearch(b *testing.B) {
	for _, queues := range []int{1, 20} {
		b.Run(fmt.Sprint("queues=", queues), func(b *testing.B) {
			d := withKeptJobs(b, queues)
			pages := func(filter *fsmpb.MessageFilter, want int) func(*testing.B) {
				return func(b *testing.B) {
					peek := &fsmpb.PeekMessages{Queue: "q0", Filter: filter, Limit: 50}
					for b.Loop() {
						page := d.query(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}).GetPeek()
						if peek.After = page.GetNext(); peek.After != nil && len(page.Messages) != want {
							b.Fatalf("a page has %d jobs, want %d", len(page.Messages), want)
						}
					}
				}
			}
			done := fsmpb.MessageState_DONE.Enum()
			b.Run("list", pages(&fsmpb.MessageFilter{State: done}, 50))
			b.Run("text", pages(&fsmpb.MessageFilter{State: done, Text: "missing"}, 0))
			scan := func(filter *fsmpb.MessageFilter) func(*testing.B) {
				return func(b *testing.B) {
					for b.Loop() {
						c := &fsmpb.SearchJobs{Filter: filter, WithFinished: true, Limit: 50}
						for more := true; more; more = c.After != 0 {
							c.After = d.query(&fsmpb.Query{Op: &fsmpb.Query_SearchJobs{SearchJobs: c}}).GetSearch().Next
						}
					}
				}
			}
			b.Run("all-for-text", scan(&fsmpb.MessageFilter{Text: "missing"}))
			b.Run("all-for-group", scan(&fsmpb.MessageFilter{Group: "c17"}))
			b.Run("id", func(b *testing.B) {
				random := rand.New(rand.NewPCG(3, 4))
				for b.Loop() {
					find := &fsmpb.FindJobs{Number: 1 + random.Uint64N(searchedJobs)}
					if len(d.query(&fsmpb.Query{Op: &fsmpb.Query_FindJobs{FindJobs: find}}).GetFound().GetJobs()) != 1 {
						b.Fatalf("job %d was not found", find.Number)
					}
				}
			})
		})
	}
}
