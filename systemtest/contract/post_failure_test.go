//go:build system

package contract

import (
	"fmt"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemPostFailures(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "a job that may have run ends", run: doubtfulJobEnds, applies: withPosts},
		check{name: "the longer delay counts", run: longerDelayCounts, applies: withPosts},
		check{name: "a CDN without its origin", run: backlogSurvives(530, 1, 2), applies: withPosts},
		check{name: "a proxy without the route", run: backlogSurvives(404, 2, 14), applies: withPosts},
	)
}

func doubtfulJobEnds(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 1})
	s.send("report hangup")
	s.start(options{})
	s.dies(15*time.Second+nodes.Timeout, "report", "no response")
}

func longerDelayCounts(s *scene) {
	s.create(client.QueueSettings{MaxAttempts: 3, RetryDelay: 200})
	began := time.Now()
	s.send("zero status 500 0", "short status 500 1", "timeout status 504")
	s.start(options{})
	for _, name := range []string{"zero", "short", "timeout"} {
		within(s.T, nodes.Timeout, "job "+name+" waits for the retry delay", func() bool {
			m := s.message(name)
			return m.State == client.Delayed && m.Attempts == 1 && m.Until.After(began.Add(199*time.Second))
		})
	}
}

func backlogSurvives(status, attempts, requests int64) func(*scene) {
	return func(s *scene) {
		s.create(client.QueueSettings{MaxAttempts: attempts, RetryDelay: 5})
		s.start(options{slots: 12})
		s.app.outage.Store(status)
		s.send(short("job", 12)...)
		within(s.T, 2*nodes.Timeout, fmt.Sprint("the jobs get ", status), func() bool { return s.app.refused.Load() >= requests })
		s.app.outage.Store(0)
		s.leaves(0)
	}
}
