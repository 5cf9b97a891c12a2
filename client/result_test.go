package client_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// scene is one case with a real node, a protocol and a queue of its own. Its methods end the test if they fail.
type scene struct {
	*testing.T
	*client.Client
	ctx context.Context
	q   string // also the name of a set
}

// runScenes runs cases together, because they mostly wait.
func runScenes(t *testing.T, all map[string]func(*scene)) {
	node := newProxied(t)
	var cases sync.WaitGroup
	for name, run := range all {
		for suffix, protocol := range map[string]client.Protocol{"-stream": client.OnlyStream, "-http": client.OnlyHTTP} {
			api := node.client(client.Config{Protocol: protocol, RetryTimeout: time.Minute})
			cases.Go(func() {
				t.Run(name+suffix, func(t *testing.T) {
					ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
					defer cancel()
					s := &scene{t, api, ctx, name + suffix}
					s.must(s.CreateQueue(ctx, s.q, client.QueueSettings{MaxAttempts: 2}))
					run(s)
				})
			})
		}
	}
	cases.Wait()
}

func (s *scene) must(_ any, err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) fails(code string, err error) {
	s.Helper()
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != code || e.Outcome != client.NotApplied {
		s.Errorf("got %v, want %s", err, code)
	}
}

func errorOf(_ any, err error) error { return err }

func (s *scene) send(m client.Message) client.Ref {
	s.Helper()
	sent, err := s.Send(s.ctx, s.q, m)
	s.must(nil, err)
	return client.ByID(sent.MessageID)
}

// work runs a worker until the end of the test.
func (s *scene) work(job func(context.Context, client.Delivery) error) {
	stopped := make(chan error)
	go func() { stopped <- s.Work(s.Context(), s.q, client.WorkerOptions{Concurrency: 4}, job) }()
	s.Cleanup(func() { s.must(nil, <-stopped) })
}

func (s *scene) wait(m client.Ref) client.Peeked {
	s.Helper()
	job, err := s.Wait(s.ctx, s.q, m, client.WaitOptions{})
	s.must(nil, err)
	return job
}

func (s *scene) isDone(m client.Ref, result string) {
	s.Helper()
	if job := s.wait(m); job.Err() != nil || job.Result != result {
		s.Errorf("got %.50q (%v), want %.50q", job.Result, job.Err(), result)
	}
}

func (s *scene) isDead(m client.Ref, attempts int, reason string) {
	s.Helper()
	if job := s.wait(m); job.State != client.Dead || job.Attempts != attempts || !strings.Contains(job.Err().Error(), reason) {
		s.Errorf("%v after %d attempts, want %q after %d", job.Err(), job.Attempts, reason, attempts)
	}
}
