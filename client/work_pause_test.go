package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func (s *stepScene) reaches(state client.State) {
	s.Helper()
	for began := time.Now(); s.job().State != state; time.Sleep(5 * time.Millisecond) {
		if time.Since(began) > time.Minute {
			s.Fatalf("the job is %s, want %s", s.job().State, state)
		}
	}
}

func (s *stepScene) receiveNow() []client.Delivery {
	return checked(s.c.Receive(s.Context(), s.queue, client.ReceiveOptions{Wait: -1}))
}

func (s *stepScene) isPaused() bool {
	s.send(s.queue)
	return len(s.receiveNow()) == 0
}

func failsWith(err error) handler {
	return func(context.Context, client.Delivery) error { return err }
}

func TestPauseSurvivesEachEndOfAJob(t *testing.T) {
	limited, snoozed := client.PauseQueue(time.Hour, errOutage), client.PauseQueue(time.Hour, nil)
	late := func(ctx context.Context) error { <-ctx.Done(); return snoozed }
	for name, c := range map[string]struct {
		job   handler
		state client.State
	}{
		"snooze":       {failsWith(snoozed), client.Delayed},
		"last attempt": {failsWith(fmt.Errorf("ask: %w", limited)), client.Dead},
		"joined":       {failsWith(errors.Join(client.GiveUp(errDeclined), limited)), client.Dead},
		"cause":        {failsWith(client.GiveUp(limited)), client.Dead},
		"caught last try": {func(ctx context.Context, d client.Delivery) error {
			_ = d.Do(ctx, "ask", func(context.Context) error { return limited })
			return nil
		}, client.Done},
		"step timeout": {func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "ask", late, client.Timeout(time.Millisecond))
		}, client.Dead},
	} {
		t.Run(name, func(t *testing.T) {
			dry := clienttest.Run(t.Context(), client.Delivery{LastAttempt: true}, c.job)
			wantEqual(t, "pause without a node", dry.Pause, client.ScopeQueue)
			onBothProtocols(t, client.QueueSettings{MaxAttempts: 1}, func(s *stepScene) {
				stop := s.work(s.queue, client.WorkerOptions{}, c.job)
				s.reaches(c.state)
				stop()
				wantEqual(s, "paused", s.isPaused(), true)
			})
		})
	}
}

func TestPauseReturnsThePrefetchedJobsOfItsGroup(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		var messages []client.Message
		for range 20 {
			messages = append(messages, client.Message{Body: "1", Group: "a"}, client.Message{Body: "1", Group: "b"})
		}
		s.id = checked(s.c.SendBatch(s.Context(), s.queue, messages))[39].MessageID
		calls := map[string]int{}
		stop := s.work(s.queue, client.WorkerOptions{}, func(_ context.Context, d client.Delivery) error {
			calls[d.Group()]++
			if d.Group() == "a" && calls["a"] >= 10 {
				return client.PauseGroup(time.Hour, nil)
			}
			return nil
		})
		s.reaches(client.Done)
		stop()
		wantEqual(s, "calls of the paused group", calls["a"], 10)
		for m, err := range s.c.Peek(s.Context(), s.queue, client.Filter{State: client.Ready}) {
			wantEqual(s, "attempts", checked(m, err).Attempts, 0)
		}
	})
}

func TestPauseWithBadInputWarns(t *testing.T) {
	for scope, err := range map[string]error{
		"queue": client.PauseQueue(400*24*time.Hour, nil),
		"group": client.PauseGroup(400*24*time.Hour, nil),
	} {
		onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
			stop := s.work(s.queue, client.WorkerOptions{Limit: 1}, failsWith(err))
			s.reaches(client.Delayed)
			stop()
			wantEqual(s, "notes", s.logged("pause_shortened", s.id), 1)
			wantEqual(s, "jobs without a group are paused by the "+scope, s.isPaused(), true)
			checked(s.c.Send(s.Context(), s.queue, client.Message{Body: "grouped", Group: "a"}))
			wantEqual(s, "a group goes on", len(s.receiveNow()) == 1, scope == "group")
		})
	}
}

func TestPauseOfAReturn(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		pause := func(d client.Delivery, scope client.PauseScope) error {
			o := client.ReturnOptions{Pause: client.Pause{Scope: scope, For: time.Hour}}
			_, err := s.c.Return(s.Context(), s.queue, client.ByReceipt(d.ReceiptHandle), o)
			return err
		}
		stale := s.receiveNow()[0]
		checked(s.c.Return(s.Context(), s.queue, client.ByID(s.id), client.ReturnOptions{}))
		d := s.receiveNow()[0]
		wantEqual(s, "a stale receipt fails", pause(stale, client.ScopeQueue) != nil, true)
		wantEqual(s, "no scope fails", strings.Contains(fmt.Sprint(pause(d, "")), "use ScopeQueue"), true)
		wantEqual(s, "paused by errors", s.isPaused(), false)
		check(pause(d, client.ScopeQueue))
		wantEqual(s, "paused", s.isPaused(), true)
	})
}

// The proxy fails the first request for a pause.
func TestPauseOnABadDay(t *testing.T) {
	if testing.Short() {
		t.Skip("runs a node")
	}
	address, key := exampleNode()
	node := httputil.NewSingleHostReverseProxy(checked(url.Parse(address)))
	var requests atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body := string(checked(io.ReadAll(r.Body)))
		r.Body = io.NopCloser(strings.NewReader(body))
		if strings.Contains(body, `"Pause"`) && requests.Add(1) == 1 {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		node.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	s := &stepScene{T: t, logLines: collectLog(t)}
	s.c = checked(client.New(client.Config{URLs: []string{proxy.URL}, APIKey: key, Protocol: client.OnlyHTTP}))
	t.Cleanup(s.c.Close)
	s.queue = s.create(client.QueueSettings{})
	s.id = s.send(s.queue)
	check(s.c.Work(t.Context(), s.queue, client.WorkerOptions{Limit: 1},
		func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "ask", func(context.Context) error { return client.PauseQueue(time.Hour, nil) })
		}))
	wantEqual(t, "state", s.job().State, client.Delayed)
	wantEqual(t, "requests", int(requests.Load()), 2)
	wantEqual(t, "paused", s.isPaused(), true)
}
