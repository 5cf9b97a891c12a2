package fsm

import (
	"testing"

	"github.com/hashicorp/raft"
)

// forgetCounts leaves the state as the restore of a backup without counts of bytes does. That takes one log index.
func forgetCounts(f *FSM) {
	editState(f, func(s *state) {
		for _, q := range s.byID {
			s.addBytes(q, -q.Rec.OpenBytes, -q.Rec.FinishedBytes)
		}
		s.cluster.Level = bytesLevel - 1
		s.raise(MaxLevel)
	})
}

func (s *scenario) forgetCounts() {
	forgetCounts(s.fsm)
	s.logs = append(s.logs, &raft.Log{Index: s.fsm.Applied(), Term: 1, Type: raft.LogNoop})
}

func TestJobsOfAnOldBackupAreCountedOnce(t *testing.T) {
	s := newScenario(t)
	s.run(`create-queue q1 keep_finished=60
create-queue q2
repeat 0..6 send q1 job bytes=98 name=k%
send q2 a b bytes=98
receive q1 max=5
delete q1 r1 r2 r3 r4 r5 result=a,b,c,d,e bytes=262144
----`)
	s.forgetCounts()
	const want = `# One log entry reads about 1 MiB of contents and results.
quota q
quotas
tick 10ms
quotas
----
ok
q has 0+0 of 0 bytes, 2 of 0 objects
counting
ok
q has 0+1049376 of 0 bytes, 2 of 0 objects
counting

# Meanwhile, jobs end, arrive and move.
delete q1 ended:name:k0
delete q2 m7
send q1 new bytes=98
return q2 m8 to=q1
quotas
tick 10ms
quotas
----
ok
ok
m9
in q1: ready
q has 0+787032 of 0 bytes, 2 of 0 objects
counting
ok
q has 600+1049376 of 0 bytes, 2 of 0 objects

# Finished jobs take their bytes along when they expire.
tick 61s
quotas
----
ok
q has 600+0 of 0 bytes, 2 of 0 objects
`
	if got := s.run(want); got != want {
		t.Error(firstDifference(got, want))
	}
	checkState(t, s.fsm)
}

func TestNothingIsSparedUntilAllJobsAreCounted(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q keep_finished=60\nsend q a\ndelete q m1\n----")
	if s.forgetCounts(); !s.fsm.CanTrim(1_000) {
		t.Error("a job of unknown size is spared")
	}
	if s.run("tick 10ms\n----"); s.fsm.CanTrim(1_000) {
		t.Error("a small job is not spared")
	}
}
