package replica

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/memory"
)

// fakeLog replaces Raft. Entries wait until the test commits them or lets them fail.
type fakeLog struct {
	mu      sync.Mutex
	entries []*fakeEntry
}

type fakeEntry struct {
	raft.ApplyFuture
	commands []string
	nowMS    int64
	done     chan error
}

func (e *fakeEntry) Error() error { return <-e.done }

func (e *fakeEntry) Response() any {
	results := make([]*fsmpb.Result, len(e.commands))
	for i, c := range e.commands {
		results[i] = &fsmpb.Result{Error: &fsmpb.Error{Code: c}} // shows the test whose result it is
	}
	return results
}

func (l *fakeLog) apply(data []byte, _ time.Duration) raft.ApplyFuture {
	entry := &fsmpb.Entry{}
	if err := proto.Unmarshal(data, entry); err != nil {
		panic(err)
	}
	e := &fakeEntry{nowMS: entry.NowMs, done: make(chan error, 1)}
	for _, c := range entry.Commands {
		e.commands = append(e.commands, string(c))
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries = append(l.entries, e)
	return e
}

// outcomes collects the outcomes of commands by their data.
type outcomes struct {
	mu  sync.Mutex
	got map[string]string
}

func (o *outcomes) submit(c *coalescer, data string) { o.submitUntil(c, data, time.Time{}) }

func (o *outcomes) submitUntil(c *coalescer, data string, deadline time.Time) {
	c.submit(proposal{data: []byte(data), deadline: deadline, done: func(result *fsmpb.Result, err *errcode.Error) {
		o.mu.Lock()
		defer o.mu.Unlock()
		switch {
		case o.got[data] != "":
			o.got[data] += " and again"
		case err == nil:
			o.got[data] = "result of " + result.Error.Code
		case err.Unknown:
			o.got[data] = "unknown"
		default:
			o.got[data] = "not applied: " + err.Code
		}
	}})
}

// of returns the current outcome of a command.
func (o *outcomes) of(data string) string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.got[data]
}

func newTestCoalescer(l *fakeLog) (*coalescer, *outcomes) {
	c := newCoalescer(l.apply, func() int64 { return 42 }, func(error) {}, commitTimeout, NewMetrics(nil))
	return c, &outcomes{got: map[string]string{}}
}

func TestWaitingCommandsShareEntriesInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		var want []string
		for i := range 2_000 {
			data := fmt.Sprintf("%04d", i)
			want = append(want, data)
			o.submit(c, data)
			synctest.Wait()
		}
		var sizes []int
		for _, e := range l.entries {
			sizes = append(sizes, len(e.commands))
		}
		if want := []int{1, 1}; !slices.Equal(sizes, want) {
			t.Fatalf("in flight are entries of %v commands, want %v", sizes, want)
		}
		for i := 0; i < len(l.entries); i++ {
			l.entries[i].done <- nil
			synctest.Wait()
		}
		var got []string
		for _, e := range l.entries {
			got = append(got, e.commands...)
			if len(e.commands) > maxEntryCommands || e.nowMS != 42 {
				t.Errorf("an entry of %d commands at %d", len(e.commands), e.nowMS)
			}
		}
		if !slices.Equal(got, want) {
			t.Error("the commands did not enter the log in their order, once each")
		}
		if n := len(l.entries); n > maxInFlight+2_000/maxEntryCommands+1 {
			t.Errorf("2,000 commands made %d entries", n)
		}
		for _, data := range want {
			if o.of(data) != "result of "+data {
				t.Fatalf("command %s: %s", data, o.of(data))
			}
		}
		c.close()
	})
}

// The queue may reuse its array, so it must clear finished commands.
// Large receives are spread over several entries, so that other commands do not wait long.
func TestEntriesLimitTheMessagesOfReceives(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, _ := newTestCoalescer(l)
		release := c.hold()
		for range 20 {
			c.submit(proposal{data: []byte("receive"), leases: 1_000, done: func(*fsmpb.Result, *errcode.Error) {}})
		}
		release()
		synctest.Wait()
		var sizes []int
		for committed := 0; committed < len(l.entries); committed++ {
			sizes = append(sizes, len(l.entries[committed].commands))
			l.entries[committed].done <- nil
			synctest.Wait()
		}
		if !slices.Equal(sizes, []int{8, 8, 4}) {
			t.Errorf("entries of %v receives, want 8, 8 and 4", sizes)
		}
		c.close()
	})
}

func TestFinishedCommandsAreReleased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		release := c.hold()
		o.submit(c, "a")
		place := &c.queue[0]
		release()
		synctest.Wait()
		l.entries[0].done <- nil
		synctest.Wait()
		if o.of("a") != "result of a" || place.data != nil || place.done != nil {
			t.Errorf("%s; kept are %q and its answer: %v", o.of("a"), place.data, place.done != nil)
		}
		c.close()
	})
}

// Results can hold 1 MiB of messages for each command of an entry.
func TestReturnedResultsAreReleased(t *testing.T) {
	results := []*fsmpb.Result{{}, {}}
	respondAll([]proposal{
		{done: func(*fsmpb.Result, *errcode.Error) {}},
		{done: func(*fsmpb.Result, *errcode.Error) {
			if results[0] != nil {
				t.Error("the first result is kept until the second command is answered")
			}
		}},
	}, results, nil)
}

// A second entry in flight is only worthwhile if it is full or at least as large as the first.
func TestNextEntryIsNotSmallerThanEntryInFlight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		submit := func(n, size int) {
			for range n {
				o.submit(c, strings.Repeat("x", size)+fmt.Sprint(c.pendingCommands()))
			}
			synctest.Wait()
		}
		release := c.hold()
		submit(4, 1)
		release()
		synctest.Wait()
		submit(3, 1)
		if len(l.entries) != 1 {
			t.Errorf("%d entries while 4 commands are in flight and 3 wait, want 1", len(l.entries))
		}
		submit(1, 1)
		if len(l.entries) != 2 || len(l.entries[1].commands) != 4 {
			t.Errorf("%d entries when as many wait as are in flight, want 2", len(l.entries))
		}
		l.entries[0].done <- nil
		submit(1, maxEntryBytes)
		if len(l.entries) != 3 {
			t.Errorf("%d entries when a full one waits, want 3", len(l.entries))
		}
		for _, e := range l.entries[1:] {
			e.done <- nil
		}
		c.close()
	})
}

func TestNotAppliedIsReportedOnlyIfCertain(t *testing.T) {
	for _, test := range []struct {
		err  error
		want string
	}{
		{nil, "result of c"},
		{raft.ErrNotLeader, "not applied: not_leader"},
		{raft.ErrEnqueueTimeout, "not applied: not_leader"},
		{raft.ErrLeadershipTransferInProgress, "not applied: not_leader"},
		{raft.ErrLeadershipLost, "unknown"},
		{raft.ErrRaftShutdown, "unknown"},
		{raft.ErrAbortedByRestore, "unknown"},
		{errors.New("anything else"), "unknown"},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &fakeLog{}
			c, o := newTestCoalescer(l)
			o.submit(c, "c")
			synctest.Wait()
			l.entries[0].done <- test.err
			synctest.Wait()
			if o.of("c") != test.want {
				t.Errorf("raft says %v: %s, want %s", test.err, o.of("c"), test.want)
			}
			c.close()
		})
	}
}

func TestCommitTimeoutIsUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		o.submit(c, "c")
		time.Sleep(commitTimeout - time.Millisecond)
		synctest.Wait()
		if o.of("c") != "" {
			t.Errorf("answered early: %s", o.of("c"))
		}
		time.Sleep(time.Millisecond)
		synctest.Wait()
		if o.of("c") != "unknown" {
			t.Errorf("after %s: %q", commitTimeout, o.of("c"))
		}
		l.entries[0].done <- nil // late
		synctest.Wait()
		if o.of("c") != "unknown" {
			t.Errorf("answered twice: %s", o.of("c"))
		}
		c.close()
	})
}

func TestWaitingCommandsAreBoundedByBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		release := c.hold()
		big := make([]byte, 1<<20)
		refused := 0
		for range 80 {
			c.submit(proposal{data: big, done: func(_ *fsmpb.Result, err *errcode.Error) {
				if err != nil && err.Code == CodeOverloaded && !err.Unknown {
					refused++
				}
			}})
		}
		if refused != 80-63 {
			t.Errorf("%d of 80 MiB were refused, 17 do not fit into 64 MiB", refused)
		}
		release()
		synctest.Wait()
		for i := 0; i < len(l.entries); i++ {
			l.entries[i].done <- nil
			synctest.Wait()
		}
		o.submit(c, "fits again")
		synctest.Wait()
		l.entries[len(l.entries)-1].done <- nil
		synctest.Wait()
		if got := o.of("fits again"); got != "result of fits again" {
			t.Errorf("after the queue was empty: %s", got)
		}
		c.close()
	})
}

func TestWaitingCommandsFollowTheMemoryLimit(t *testing.T) {
	for _, tc := range []struct{ commandMiB, fit int }{{1, 6}, {7, 1}} { // one command always fits
		synctest.Test(t, func(t *testing.T) {
			c, _ := newTestCoalescer(&fakeLog{})
			defer c.close()
			c.memory = memory.Least
			c.hold()
			for range 10 {
				c.submit(proposal{data: make([]byte, tc.commandMiB<<20), done: func(*fsmpb.Result, *errcode.Error) {}})
			}
			if got := c.pendingCommands(); got != tc.fit {
				t.Errorf("%d commands of %d MiB wait within 6.7 MiB, want %d", got, tc.commandMiB, tc.fit)
			}
		})
	}
}

func TestPauseWaitsForEntriesInFlightAndRejectsOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		o.submit(c, "before")
		synctest.Wait()
		paused := false
		c.pause()
		go func() { c.waitUntilIdle(); paused = true }()
		synctest.Wait()
		o.submit(c, "during")
		if paused || o.of("during") != "not applied: not_leader" {
			t.Errorf("paused=%v, %q", paused, o.of("during"))
		}
		l.entries[0].done <- nil
		synctest.Wait()
		if !paused || o.of("before") != "result of before" {
			t.Errorf("paused=%v, %q", paused, o.of("before"))
		}
		c.resume()
		o.submit(c, "after")
		synctest.Wait()
		l.entries[1].done <- nil
		synctest.Wait()
		if o.of("after") != "result of after" {
			t.Errorf("after resume: %q", o.of("after"))
		}
		c.close()
		o.submit(c, "late")
		if o.of("late") != "not applied: not_leader" {
			t.Errorf("after close: %q", o.of("late"))
		}
	})
}

// The flag of an interrupted leadership transfer may never be cleared. Raft then rejects every
// write (raft#696).
func TestStuckTransferIsDetected(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	refused := fmt.Errorf("apply: %w", raft.ErrLeadershipTransferInProgress)
	var w transferWatch
	for _, step := range []struct {
		after time.Duration
		err   error
		want  bool
	}{
		{0, refused, false},
		{transferStuck, refused, false},
		{0, nil, false}, // the transfer ended, because an entry was applied
		{time.Hour, refused, false},
		{transferStuck, refused, false},
		{time.Millisecond, refused, true},
	} {
		now = now.Add(step.after)
		if got := w.stuck(now, step.err); got != step.want {
			t.Errorf("at %s, %v: %v, want %v", now, step.err, got, step.want)
		}
	}
}

func BenchmarkCoalescing(b *testing.B) {
	var entries, commands atomic.Int64
	c := newCoalescer(func(data []byte, _ time.Duration) raft.ApplyFuture {
		entry := &fsmpb.Entry{}
		if err := proto.Unmarshal(data, entry); err != nil {
			b.Error(err)
		}
		entries.Add(1)
		commands.Add(int64(len(entry.Commands)))
		e := &fakeEntry{commands: make([]string, len(entry.Commands)), done: make(chan error, 1)}
		e.done <- nil
		return e
	}, func() int64 { return 1 }, func(error) {}, commitTimeout, NewMetrics(nil))
	defer c.close()
	data := make([]byte, 300)
	b.ReportAllocs()
	b.SetParallelism(128)
	b.RunParallel(func(p *testing.PB) {
		done := make(chan struct{}, 1)
		for p.Next() {
			c.submit(proposal{data: data, done: func(*fsmpb.Result, *errcode.Error) { done <- struct{}{} }})
			<-done
		}
	})
	b.ReportMetric(float64(commands.Load())/float64(entries.Load()), "commands/entry")
}

func BenchmarkEncodeEntry(b *testing.B) {
	batch := make([]proposal, 256)
	for i := range batch {
		batch[i].data = make([]byte, 300)
	}
	b.ReportAllocs()
	for b.Loop() {
		encodeEntry(1, batch)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*len(batch)), "ns/command")
}

func TestExpiredCommandsAreNotProposed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		release := c.hold()
		o.submit(c, "patient")
		o.submitUntil(c, "expired", time.Now().Add(time.Second))
		o.submitUntil(c, "in time", time.Now().Add(time.Minute))
		time.Sleep(2 * time.Second)
		release()
		synctest.Wait()
		if len(l.entries) != 1 || !slices.Equal(l.entries[0].commands, []string{"patient", "in time"}) {
			t.Fatalf("the log has %+v", l.entries)
		}
		l.entries[0].done <- nil
		release = c.hold()
		o.submitUntil(c, "alone", time.Now())
		time.Sleep(time.Second)
		release()
		synctest.Wait()
		if len(l.entries) != 1 || c.pendingCommands() != 0 || c.bytes != 0 {
			t.Errorf("%d entries; %d commands of %d bytes are waiting", len(l.entries), c.pendingCommands(), c.bytes)
		}
		for data, want := range map[string]string{
			"patient": "result of patient", "in time": "result of in time",
			"expired": "not applied: timeout.expired", "alone": "not applied: timeout.expired",
		} {
			if got := o.of(data); got != want {
				t.Errorf("%s: %q, want %q", data, got, want)
			}
		}
		c.close()
	})
}

func TestPendingCommandMetrics(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &fakeLog{}
		c, o := newTestCoalescer(l)
		c.m = NewMetrics(prometheus.NewRegistry())
		check := func(pending int, failed float64) {
			t.Helper()
			synctest.Wait()
			if got := c.pendingCommands(); got != pending {
				t.Errorf("%d commands are on their way, want %d", got, pending)
			}
			if got := testutil.ToFloat64(c.m.proposalsFailed); got != failed {
				t.Errorf("%v failed, want %v", got, failed)
			}
		}
		o.submit(c, "a")
		check(1, 0)
		o.submit(c, "b")
		synctest.Wait()
		o.submit(c, "c") // waits, because two entries are in flight
		check(3, 0)
		l.entries[0].done <- nil // now c can be proposed
		check(2, 0)
		l.entries[1].done <- errors.New("refused")
		check(1, 1)
		l.entries[2].done <- nil
		check(0, 1)
		c.close()
		o.submit(c, "late")
		check(0, 2)
	})
}
