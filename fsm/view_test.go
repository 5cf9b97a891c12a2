package fsm

import (
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// A frozen view would move the write buffer to Pebble, also for messages that are deleted soon.
func TestFrequentQueriesKeepRecentWritesInMemory(t *testing.T) {
	s := newScenario(t)
	s.run("create-api-key k\nlogin admin\ncreate-queue q\nsend q a\n----\n")
	for _, caller := range []*fsmpb.Principal{s.principal("k1"), s.principal("f1")} {
		for name, q := range map[string]*fsmpb.Query{
			"an empty receive": {Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}},
			"a login":          {Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: "admin"}}},
		} {
			q.Principal = caller
			v := s.fsm.CurrentView()
			if r := v.Query(q); r.Error != nil || r.Value == nil {
				t.Errorf("the query of %s returned %v", name, r)
			}
			if v.IsFrozen() {
				t.Errorf("the query of %s has moved the write buffer to Pebble", name)
			}
			v.Close()
		}
	}
}

func TestViewIsConsistent(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q a\n----\n")
	v := s.fsm.View()
	defer v.Close()
	s.run("register ann\nsend q b\n----\n")
	if u, q := v.User("ann"), v.Queue("q"); u != nil || q.Ready != 1 {
		t.Errorf("the view shows the user %v and %d messages, want those when it was opened: none and 1", u, q.Ready)
	}
}

// A peek reads the key and its job one after the other, and a replacement can come between them.
func TestKeyFindsAJobDuringReplacements(t *testing.T) {
	for name, queue := range map[string]*fsmpb.Command{"deleted": createQueue("q"), "kept": keepingQueue("q", 3_600)} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t, t.TempDir())
			defer d.close()
			job := sendAll("q", &fsmpb.NewMessage{Key: "k", IfExists: fsmpb.IfExists_REPLACE})
			d.apply(queue, job)
			var stop atomic.Bool
			var replacer sync.WaitGroup
			replacer.Go(func() {
				for !stop.Load() {
					d.apply(job)
				}
			})
			defer replacer.Wait()
			defer stop.Store(true)
			peek := &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: &fsmpb.PeekMessages{Queue: "q", Key: "k"}}}
			for seen, last := 0, uint64(0); seen < 200; {
				r := d.query(peek)
				m := only(r.GetPeek().GetMessages())
				if m == nil || m.State != jobstate.Ready {
					t.Fatalf("the key always has a ready job, but the answer is %v", r)
				}
				if m.Number != last {
					seen, last = seen+1, m.Number
				}
			}
		})
	}
}
