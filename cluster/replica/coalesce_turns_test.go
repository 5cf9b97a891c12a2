package replica

import (
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/fastqueue/fastqueue/cluster/internal/turns"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// sharedLog is a coalescer with several callers.
type sharedLog struct {
	fakeLog
	writes    *coalescer
	committed int
	rejected  map[turns.Class]int
}

func withSharedLog(t *testing.T, test func(*testing.T, *sharedLog)) {
	synctest.Test(t, func(t *testing.T) {
		s := &sharedLog{rejected: map[turns.Class]int{}}
		s.writes, _ = newTestCoalescer(&s.fakeLog)
		test(t, s)
		s.writes.close()
		for s.committed < len(s.entries) {
			s.commit()
		}
	})
}

func (s *sharedLog) submit(class turns.Class, p proposal) {
	p.Class = class
	p.done = func(_ *fsmpb.Result, err *errcode.Error) {
		if err != nil && err.Code == CodeOverloaded && !err.Unknown {
			s.rejected[class]++
		}
	}
	s.writes.submit(p)
	synctest.Wait()
}

// commit commits the oldest entry in flight, and returns its commands.
func (s *sharedLog) commit() []string {
	e := s.entries[s.committed]
	s.committed++
	e.done <- nil
	synctest.Wait()
	return e.commands
}

// megabyte is random, so that a log entry has it uncompressed.
var megabyte = func() proposal {
	data := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	return proposal{data: data}
}()

func TestSmallCommandWaitsOnlyForEntriesInFlight(t *testing.T) {
	for name, noise := range map[string]struct {
		callers, commands uint64
		command           proposal
	}{
		"large sends":        {1, 60, megabyte},
		"twenty noisy teams": {20, 60, megabyte},
		"small sends":        {1, 20_000, proposal{data: []byte("x")}},
		"large receives":     {1, 400, proposal{data: []byte("x"), leases: 1_000}},
	} {
		withSharedLog(t, func(t *testing.T, s *sharedLog) {
			for i := range noise.commands {
				s.submit(turns.Class{Caller: 1 + i%noise.callers}, noise.command)
			}
			for range 8 {
				s.submit(turns.Class{Caller: 99}, proposal{data: []byte("quiet")})
				before := 0
				for !slices.Contains(s.commit(), "quiet") {
					before++
				}
				if before > 2 {
					t.Errorf("%s: a small command waited behind %d entries", name, before)
				}
			}
			if len(s.writes.queue) == 0 {
				t.Errorf("%s: the noise ended too early", name)
			}
		})
	}
}

func TestSmallCommandsDoNotStarveLargeOne(t *testing.T) {
	withSharedLog(t, func(t *testing.T, s *sharedLog) {
		small := func() { s.submit(turns.Class{Caller: 1}, proposal{data: []byte("small")}) }
		small()
		small()
		s.submit(turns.Class{Caller: 2}, megabyte)
		for range 3 {
			small()
			if slices.Contains(s.commit(), string(megabyte.data)) {
				return
			}
		}
		t.Error("the large command is not in the first entry after those in flight")
	})
}

func TestOnlyCallerWhoIsAloneHasTwoOversizedEntriesInFlight(t *testing.T) {
	for second, want := range map[uint64]int{1: 2, 2: 1} {
		withSharedLog(t, func(t *testing.T, s *sharedLog) {
			s.submit(turns.Class{Caller: 1}, megabyte)
			s.submit(turns.Class{Caller: second}, megabyte)
			if len(s.entries) != want {
				t.Errorf("%d callers have %d entries in flight, want %d", second, len(s.entries), want)
			}
		})
	}
}

func TestOverloadRejectsOnlySendsOfLargestCaller(t *testing.T) {
	withSharedLog(t, func(t *testing.T, s *sharedLog) {
		s.writes.hold()
		noisy := turns.Class{Caller: 1}
		for range 63 {
			s.submit(noisy, megabyte)
		}
		for range 5 {
			s.submit(turns.Class{Caller: 1, Kind: turns.Other}, megabyte)
			s.submit(turns.Class{Caller: 2}, megabyte)
		}
		if len(s.rejected) != 1 || s.rejected[noisy] != 5 || s.writes.pendingCommands() != 68 {
			t.Errorf("rejected %v, and %d commands wait", s.rejected, s.writes.pendingCommands())
		}
	})
}

// Whoever comes first in a log entry can use up its budgets for copies and moves.
func TestEachCallerComesFirstInTurn(t *testing.T) {
	withSharedLog(t, func(t *testing.T, s *sharedLog) {
		// The cluster itself, which runs schedules and tasks, is caller 0.
		callers := []string{"the cluster", "tiny", "a much larger publish"}
		led := map[string]int{}
		for range 2 * len(callers) {
			release := s.writes.hold()
			for caller, name := range callers {
				s.submit(turns.Class{Caller: uint64(caller)}, proposal{data: []byte(name)})
				s.submit(turns.Class{Caller: uint64(caller)}, proposal{data: []byte(name + " again")})
			}
			release()
			synctest.Wait()
			entry := s.commit()
			led[entry[0]]++
			for _, name := range callers {
				if slices.Index(entry, name) >= slices.Index(entry, name+" again") {
					t.Errorf("%s has lost its order in %q", name, entry)
				}
			}
		}
		for _, name := range callers {
			if led[name] != 2 {
				t.Errorf("%s came first in %d entries, want 2", name, led[name])
			}
		}
	})
}
