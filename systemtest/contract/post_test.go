//go:build system

package contract

import (
	"fmt"
	"net/http"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemPostWaitsForTheApplication has the cases that only "receive --post" has.
func TestSystemPostWaitsForTheApplication(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "an outage uses no attempt", run: outageUsesNoAttempt, applies: withPosts},
		check{name: "jobs that are always rejected die alone", run: rejectedJobsDieAlone, applies: withPosts},
		check{name: "one attempt is logged", run: singleAttemptIsLogged, applies: withPosts},
		check{name: "Retry-After", run: retryAfterIsObeyed, applies: withPosts},
		check{name: "a response that never ends", run: endlessResponseRunsOnce, applies: withPosts},
	)
}

// The worker is also stopped during the outage.
func outageUsesNoAttempt(s *scene) {
	const slots = 4
	s.create(client.QueueSettings{MaxAttempts: 1})
	w := s.start(options{slots: slots})
	s.app.outage.Store(http.StatusBadGateway)
	began := time.Now()
	s.send(short("job", 200)...)
	for _, status := range []int64{http.StatusServiceUnavailable, http.StatusTooManyRequests, http.StatusGatewayTimeout} {
		before := s.app.refused.Load()
		within(s.T, nodes.Timeout, "the worker tries again", func() bool { return s.app.refused.Load() > before })
		s.app.outage.Store(status)
	}
	must(s.T, w.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, w)
	if n, took := s.app.refused.Load(), time.Since(began); n > slots*(1+int64(took.Seconds())) {
		s.Errorf("the worker has sent %d requests in %s", n, took)
	}
	s.start(options{slots: slots})
	s.leaves(0)
}

const singleAttemptWarning = "the queue has one attempt"

func singleAttemptIsLogged(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	w := s.start(options{})
	within(s.T, nodes.Timeout, "the worker warns before any job", func() bool {
		return linesWith(w, singleAttemptWarning, s.queue) > 0
	})
	_, err := s.admin.UpdateQueue(s.Context(), s.queue, client.QueueUpdate{MaxAttempts: new(int64(2))})
	must(s.T, err)
	must(s.T, w.Signal(syscall.SIGTERM))
	s.stops(nodes.Timeout, w)
	w = s.start(options{})
	s.send("job ok")
	s.leaves(0)
	s.logsLines(w, 0, singleAttemptWarning)
}

func rejectedJobsDieAlone(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("busy status 503", "cut hangup")
	s.start(options{})
	sent := 0
	within(s.T, 4*nodes.Timeout, "both jobs are dead", func() bool {
		q := s.details()
		if sent++; q.MessageCount < 5 {
			s.send(fmt.Sprint("healthy", sent, " ok"))
		}
		return q.Dead >= 2
	})
	s.dies(margin, "busy", "HTTP 503")
	s.dies(margin, "cut", "no response")
	s.leaves(2)
	if dead := s.dead(); !slices.Equal(slices.Sorted(slices.Values(dead)), []string{"busy", "cut"}) {
		s.Errorf("the dead jobs are %v", dead)
	}
}

// The queue would reject the delay of the last job, which is longer than its retention.
func retryAfterIsObeyed(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 2, Retention: 7200})
	s.send("failed status 500 3600", "limited status 429 3", "next ok")
	began := time.Now()
	s.start(options{})
	if s.begins("next"); time.Since(began) < 3*time.Second {
		s.Errorf("the worker has paused for only %s", time.Since(began))
	}
	s.leaves(2)
	must(s.T, s.admin.Cancel(s.Context(), s.queue, client.ByID(s.ids["limited"])))
	s.send("late status 503 86400")
	for name, attempts := range map[string]int{"failed": 1, "late": 0} {
		within(s.T, 2*nodes.Timeout, "job "+name+" is delayed", func() bool { return s.message(name).State == client.Delayed })
		if m := s.message(name); int(m.Attempts) != attempts || m.Until.Before(began.Add(time.Hour-time.Second)) {
			s.Errorf("job %s waits until %s after %d attempts", name, m.Until, m.Attempts)
		}
	}
}

func endlessResponseRunsOnce(s *scene) {
	s.create(client.QueueSettings{})
	s.send("plain endless")
	kept, err := s.admin.Send(s.Context(), s.queue, client.Message{Body: "kept endless", Keep: time.Hour})
	must(s.T, err)
	s.ids["kept"] = kept.MessageID
	s.start(options{slots: 2, timeLimit: 3})
	s.dies(nodes.Timeout, "kept", "result incomplete")
	s.leaves(1)
	s.ranOnce("plain")
	s.ranOnce("kept")
}
