package fsm

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestBacklogIsSearchedAgainOnlyAfterAnotherFailure(t *testing.T) {
	w := newWatched(t)
	jobs := w.start(3)
	w.fail(jobs, 0)
	w.fail(w.take(3), 60)
	w.apply(send("q", 1))
	for _, r := range jobs {
		w.finish(&fsmpb.Receipt{Number: r.Number})
	}
	w.expect("after the failing jobs are deleted", 0, false)
	first := w.fsm.published.Queue("q").Failing.Load()
	w.wait(time.Minute)
	if w.expect("a minute later", 0, false); first == nil || w.fsm.published.Queue("q").Failing.Load() != first {
		t.Error("the queue was not searched exactly once")
	}
	w.fail(w.take(1), 0)
	w.fail(w.take(1), 60)
	w.expect("after another retry has failed", 0, true)
}
