package client_test

import (
	"context"
	"crypto/rand"
	"log"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

type handler = func(context.Context, client.Delivery) error

func nothing(context.Context) error { return nil }

// logLines collects what the default logger gets, so its test must not be parallel.
type logLines struct {
	mu    sync.Mutex
	lines []string
}

func collectLog(t *testing.T) *logLines {
	before, l := log.Writer(), new(logLines)
	log.SetOutput(l)
	t.Cleanup(func() { log.SetOutput(before) })
	return l
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lines = append(l.lines, string(line))
	return len(line), nil
}

// logged returns how many lines have all the parts.
func (l *logLines) logged(parts ...string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, line := range l.lines {
		hasAll := true
		for _, part := range parts {
			hasAll = hasAll && strings.Contains(line, part)
		}
		if hasAll {
			n++
		}
	}
	return n
}

// stepScene is a queue with one job on a real node.
type stepScene struct {
	*testing.T
	*logLines
	c         *client.Client
	queue, id string
}

// onBothProtocols runs a test on the stream and over HTTP.
func onBothProtocols(t *testing.T, settings client.QueueSettings, test func(*stepScene)) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	url, key := exampleNode()
	for name, p := range map[string]client.Protocol{"stream": client.OnlyStream, "http": client.OnlyHTTP} {
		t.Run(name, func(t *testing.T) {
			s := &stepScene{T: t, logLines: collectLog(t)}
			s.c = checked(client.New(client.Config{URLs: []string{url}, APIKey: key, Protocol: p}))
			t.Cleanup(s.c.Close)
			s.queue = s.create(settings)
			s.id = s.send(s.queue)
			test(s)
		})
	}
}

// create creates a queue that keeps its jobs, and retries them immediately.
func (s *stepScene) create(settings client.QueueSettings) string {
	name := strings.ToLower(rand.Text())
	settings.KeepFinished, settings.RetryDelay = 3600, -1
	checked(s.c.CreateQueue(s.Context(), name, settings))
	return name
}

func (s *stepScene) send(queue string) string {
	return checked(s.c.Send(s.Context(), queue, client.Message{Body: "1"})).MessageID
}

// work starts a worker. It ends with the test, or when stop returns.
func (s *stepScene) work(queue string, o client.WorkerOptions, job handler) (stop func()) {
	ctx, cancel := context.WithCancel(s.Context())
	o.DrainTime = time.Millisecond
	o.OnError = func(err error) { s.Logf("%.200v", err) }
	var worker sync.WaitGroup
	worker.Go(func() { check(s.c.Work(ctx, queue, o, job)) })
	s.Cleanup(worker.Wait)
	return func() { cancel(); worker.Wait() }
}

func (s *stepScene) job() client.Peeked {
	return checked(s.c.PeekOne(s.Context(), s.queue, client.ByID(s.id)))
}

func (s *stepScene) signal(name string) {
	checked(s.c.Signal(s.Context(), s.queue, client.ByID(s.id), name, ""))
}

// ends waits for the end of the job, and checks a part of its result or of its error.
func (s *stepScene) ends(state client.State, text string) {
	s.Helper()
	ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
	defer cancel()
	job, err := s.c.Wait(ctx, s.queue, client.ByID(s.id), client.WaitOptions{})
	got := job.Result
	if job.State == client.Dead {
		got = job.Err().Error()
	}
	if err != nil || job.State != state || !strings.Contains(got, text) {
		s.Fatalf("the job is %s with %q (%v), want %s with %q", job.State, got, err, state, text)
	}
}

// inBackground starts a step, and returns when its function runs or the step has returned.
func inBackground(ctx context.Context, d client.Delivery, name string, run func(context.Context) error, o ...client.StepOption) (wait func() error) {
	begun, result := make(chan struct{}, 2), make(chan error, 1)
	go func() {
		result <- d.Do(ctx, name, func(ctx context.Context) error {
			begun <- struct{}{}
			return run(ctx)
		}, o...)
		begun <- struct{}{}
	}()
	<-begun
	return func() error { return <-result }
}

func wantEqual[T comparable](t testing.TB, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
