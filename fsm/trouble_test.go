package fsm

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
)

// watched is a driver with the queue q, whose leases last for a day.
type watched struct {
	*driver
	dir string
}

func newWatched(t *testing.T) *watched {
	dir := t.TempDir()
	w := &watched{newDriver(t, dir), dir}
	t.Cleanup(w.close)
	w.apply(watchedQueue())
	return w
}

func watchedQueue() *fsmpb.Command {
	c := createQueue("q")
	c.GetCreateQueue().Settings.VisibilityTimeoutS = 86_400
	return c
}

func (w *watched) wait(d time.Duration) { w.now += d.Milliseconds() }

// start sends and receives n jobs.
func (w *watched) start(n int) []*fsmpb.Receipt {
	w.apply(send("q", n))
	return w.take(n)
}

func (w *watched) take(n int) []*fsmpb.Receipt {
	w.tb.Helper()
	receipts := receiptsOf(w.apply(receive("q", n))[0].GetReceive())
	if len(receipts) != n {
		w.tb.Fatalf("got %d of %d jobs", len(receipts), n)
	}
	return receipts
}

func (w *watched) renew(r *fsmpb.Receipt, c *fsmpb.VisibilityChange) {
	w.tb.Helper()
	c.Receipt, c.VisibilityTimeoutS, c.Renewal = r, 86_400, true
	change := &fsmpb.ChangeVisibility{Queue: "q", Changes: []*fsmpb.VisibilityChange{c}}
	result := w.apply(&fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: change}})[0]
	if code := result.GetChangeVisibility().GetErrors()[0].Code; code != "" {
		w.tb.Fatal(code)
	}
}

func (w *watched) fail(receipts []*fsmpb.Receipt, delayS uint32) {
	c := returnOf(receipts)
	c.Queue = "q"
	for _, r := range c.Returns {
		r.Error, r.DelayS = "broken", &delayS
	}
	w.apply(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: c}})
}

func (w *watched) finish(receipts ...*fsmpb.Receipt) {
	w.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{Queue: "q", Receipts: receipts}}})
}

// expect compares the verdicts with the wanted ones, and returns the queue.
func (w *watched) expect(when string, hung uint64, isFailing bool) *fsmpb.QueueInfo {
	w.tb.Helper()
	v := w.fsm.View()
	q := v.Queue("q")
	v.Close()
	w.fsm.AddTrouble([]*fsmpb.QueueInfo{q}, time.UnixMilli(w.now))
	if q.Hung.GetCount() != hung || (q.FailingSinceMs != 0) != isFailing {
		w.tb.Errorf("%s: hung %v and failing since %d, want %d and %v", when, q.Hung, q.FailingSinceMs, hung, isFailing)
	}
	return q
}

// restart opens the state again, with its saved history.
func (w *watched) restart() {
	saved := savedHistory(w.tb, w.fsm)
	w.close()
	w.fsm = openWithHistory(w.tb, w.dir, saved)
}

func savedHistory(tb testing.TB, f *FSM) []byte {
	b, err := f.History().Encode("n")
	if err != nil {
		tb.Fatal(err)
	}
	return b
}

func openWithHistory(tb testing.TB, dir string, saved []byte) *FSM {
	h, err := history.Decode(saved, "n")
	if err != nil {
		tb.Fatal(err)
	}
	f, err := Open(dir, Options{History: h, Fatal: func(err error) { tb.Fatal(err) }})
	if err != nil {
		tb.Fatal(err)
	}
	return f
}

func TestOnlyJobsWithoutProgressHang(t *testing.T) {
	w := newWatched(t)
	jobs := w.start(3)
	began := w.now
	for minute := 1; minute <= 30; minute++ {
		w.wait(time.Minute - time.Second)
		w.renew(jobs[0], &fsmpb.VisibilityChange{})
		w.renew(jobs[1], &fsmpb.VisibilityChange{Progress: new("working")})
		w.renew(jobs[2], &fsmpb.VisibilityChange{Step: &fsmpb.Step{Name: string(rune('A' + minute))}})
		if minute <= 5 {
			w.expect("at first", 0, false)
		} else if q := w.expect("with renewals only", 1, false); q.Hung.GetSinceMs() != began {
			t.Fatalf("the job hangs since %d, want %d", q.Hung.GetSinceMs(), began)
		}
	}
	w.restart()
	w.expect("after a restart", 1, false)
	w.wait(6 * time.Minute)
	w.expect("when no log entry comes any more", 3, false)
	w.renew(jobs[0], &fsmpb.VisibilityChange{Progress: new("back")})
	w.fail(jobs[1:2], 0)
	w.take(1)
	w.expect("after progress and a new attempt", 1, false)
}

func TestSlowQueuesHangLater(t *testing.T) {
	w := newWatched(t)
	jobs := w.start(1)
	w.wait(10 * time.Minute)
	w.finish(jobs...)
	w.start(1)
	w.wait(29 * time.Minute)
	w.expect("within three run times", 0, false)
	w.wait(2 * time.Minute)
	if q := w.expect("later", 1, false); q.Hung.GetAfterS() != 1_800 {
		t.Errorf("jobs hang after %d seconds", q.Hung.GetAfterS())
	}
}

func TestProgressOfEndedJobsIsForgotten(t *testing.T) {
	w := newWatched(t)
	stuck := w.start(1)[0]
	w.wait(time.Minute)
	w.renew(stuck, &fsmpb.VisibilityChange{Progress: new("1 %")})
	reported := w.now
	for range 100 {
		job := w.start(1)[0]
		w.wait(20 * time.Second)
		w.renew(job, &fsmpb.VisibilityChange{Progress: new("half")})
		w.finish(job)
	}
	if n := len(w.fsm.published.Queue("q").Progress.ByNumber); n > 5 {
		t.Errorf("the queue remembers %d jobs", n)
	}
	if q := w.expect("in the end", 1, false); q.Hung.GetSinceMs() != reported {
		t.Errorf("the job hangs since %d, want %d", q.Hung.GetSinceMs(), reported)
	}
}

func TestFailingOutlastsTheBackoff(t *testing.T) {
	w := newWatched(t)
	w.fail(w.start(4), 0)
	w.expect("after the first attempts", 0, false)
	w.fail(w.take(4), 8*3_600)
	since := w.now
	w.wait(7 * time.Hour)
	w.restart()
	if q := w.expect("during the backoff", 0, true); q.FailingSinceMs != since {
		t.Errorf("failing since %d, want %d", q.FailingSinceMs, since)
	}
	w.wait(2 * time.Hour)
	w.apply(send("q", 1))
	w.expect("while the jobs are ready", 0, true)
	jobs := w.take(4)
	w.expect("while the jobs run", 0, true)
	w.finish(&fsmpb.Receipt{Number: jobs[0].Number})
	w.expect("after an operator has deleted one", 0, true)
	w.finish(jobs[1])
	w.expect("after a success", 0, false)
}

func TestFailingNeedsRepeatedFailuresOfOpenJobs(t *testing.T) {
	w := newWatched(t)
	w.fail(w.start(20), 0)
	jobs := w.take(20)
	w.expect("during single retries", 0, false)
	w.fail(jobs, 60)
	w.expect("after they have failed", 0, true)
	for _, r := range jobs {
		w.finish(&fsmpb.Receipt{Number: r.Number})
	}
	w.fail(w.start(1), 60)
	w.expect("after the failing jobs are deleted", 0, false)
}

// After a crash, the saved history can be ahead of the state or behind it, and Raft batches the log differently.
func TestReplayedEntriesCountOnce(t *testing.T) {
	first := newWatched(t)
	var log []*raft.Log
	var saved [][]byte
	for i := range uint64(6) {
		c := send("q", 1<<i)
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		entry := encode(&fsmpb.Entry{NowMs: first.now + int64(i)*40_000, Commands: [][]byte{encode(c)}})
		first.applyEntry(entry)
		log = append(log, &raft.Log{Index: first.index, Term: 1, Data: entry})
		saved = append(saved, savedHistory(t, first.fsm))
	}
	now := time.UnixMilli(first.fsm.Now())
	for inState := 1; inState <= len(log); inState++ {
		for inHistory := 1; inHistory <= len(log); inHistory++ {
			w := newWatched(t)
			w.fsm.ApplyBatch(log[:inState])
			w.close()
			w.fsm = openWithHistory(t, w.dir, saved[inHistory-1])
			w.fsm.ApplyBatch(log)
			got, sent := w.fsm.History().Samples(now, 60, "q"), uint32(0)
			for _, s := range got {
				sent += s.Sent
			}
			lost := uint32(max(0, 1<<inState-1<<inHistory))
			if sent != 63-lost || got[len(got)-1].Ready != 63 {
				t.Errorf("%d entries in the state and %d in the history: %d sent, %+v", inState, inHistory, sent, got)
			}
		}
	}
}

func TestHistoryForgetsQueuesThatWereDeletedWithoutIt(t *testing.T) {
	w := newWatched(t)
	saved := savedHistory(t, w.fsm)
	w.apply(deleteQueue("q"), createQueue("new"))
	w.close()
	w.fsm = openWithHistory(t, w.dir, saved)
	if got := w.fsm.History().Queues(); !slices.Equal(got, []string{"new"}) {
		t.Errorf("the history has %v", got)
	}
}

func TestARolloutGivesOneMark(t *testing.T) {
	w := newWatched(t)
	w.apply(send("q", 6))
	var times []int64
	for _, worker := range []string{"a/1@v1", "b/2@v2", "a/1@v1", "me@home", "c/3@v2", "a/1@v1", "idle/4@v3"} {
		c := receive("q", 1)
		c.GetReceiveMessage().Worker = worker
		w.wait(time.Minute)
		w.apply(c)
		if times = append(times, w.now); len(times) == 4 {
			w.restart()
		}
	}
	want := []history.Release{{Name: "v1", FirstMS: times[0]}, {Name: "v2", FirstMS: times[1]}}
	if got := w.fsm.History().Releases(0, "q"); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestANodeThatCatchesUpKeepsTheMinutesApart(t *testing.T) {
	w := newWatched(t)
	var log []*raft.Log
	for i := range 3 {
		c := send("q", i+1)
		c.Principal = &fsmpb.Principal{User: 1, Version: 1}
		entry := &fsmpb.Entry{NowMs: w.now + int64(i)*60_000, Commands: [][]byte{encode(c)}}
		log = append(log, &raft.Log{Index: w.index + uint64(i) + 1, Term: 1, Data: encode(entry)})
	}
	w.fsm.ApplyBatch(log)
	for i, s := range w.fsm.History().Samples(time.UnixMilli(w.fsm.Now()), 3, "q") {
		if int(s.Sent) != i+1 {
			t.Errorf("minute %d has %d sends", i, s.Sent)
		}
	}
}

func TestAnEmptyQueueForgetsItsFailures(t *testing.T) {
	w := newWatched(t)
	w.fail(w.start(3), 0)
	jobs := w.take(3)
	w.fail(jobs, 60)
	for _, r := range jobs {
		w.finish(&fsmpb.Receipt{Number: r.Number})
	}
	w.fail(w.start(1), 0)
	w.fail(w.take(1), 60)
	w.expect("after one failed retry of a later job", 0, false)
}
