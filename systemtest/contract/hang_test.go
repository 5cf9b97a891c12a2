//go:build system

package contract

import (
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Rule 5.
func TestSystemHungJobLosesItsSlot(t *testing.T) {
	t.Parallel()
	inProcess := func(v variant) bool { return !v.hasProcesses && !v.hasChildren && !v.posts }
	runChecks(t,
		check{name: "cancelled", run: cancelledJobLosesItsSlot},
		check{name: "time limit", applies: inProcess, run: func(s *scene) {
			reachTimeLimit(s, s.hang())
			s.logs(s.workers[0], "has not returned")
		}},
		check{name: "unless it must keep it", run: cancelledJobKeepsItsSlot, applies: inProcess},
		check{name: "a late success counts", run: lateSuccessCounts, applies: inProcess},
	)
}

// hang returns the action of a job that ignores its end, and holds up no other job.
func (s *scene) hang() string {
	if s.sharesLoop {
		return "hang"
	}
	return "block"
}

func cancelledJobLosesItsSlot(s *scene) {
	s.create(client.QueueSettings{})
	s.send("long "+s.hang()+" 100", "next ok")
	w := s.start(options{visibility: 4})
	pids := s.begins("long")
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["long"])))
	if s.hasProcesses {
		if s.prints(2*time.Second+10*time.Second+margin, "begin next"); anyRuns(pids[:1]) {
			s.Error("two commands run in one slot")
		}
	}
	if s.prints(2*time.Second+2*time.Second+margin, "begin next"); s.hasChildren {
		if anyRuns(pids) {
			s.Error("the child of the cancelled job is still running")
		}
	} else if !s.posts && !s.hasProcesses {
		s.logs(w, "has not returned")
	}
}

func cancelledJobKeepsItsSlot(s *scene) {
	const timeLimit = 8
	s.create(client.QueueSettings{})
	s.send("long "+s.hang()+" 100", "next ok")
	s.start(options{visibility: 4, timeLimit: timeLimit, words: "keep-slot"})
	s.begins("long")
	began := time.Now()
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["long"])))
	s.prints((timeLimit+2)*time.Second+margin, "begin next")
	if took := time.Since(began); took < (timeLimit-1)*time.Second {
		s.Errorf("the next job began after %s, before the time limit of the cancelled one", took)
	}
}

// The pause keeps the job from running again.
func lateSuccessCounts(s *scene) {
	s.create(client.QueueSettings{})
	s.send("long " + s.hang() + " 10")
	w := s.start(options{visibility: 4})
	s.begins("long")
	_, err := s.admin.UpdateQueue(s.Context(), s.queue, client.QueueUpdate{Paused: new(true)})
	must(s.T, err)
	s.proxy.stop()
	s.logs(w, "has not returned")
	s.proxy.start()
	s.leaves(0)
	s.ranOnce("long")
}
