package client_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

// bodies returns the sorted bodies of the open jobs in a queue.
func (s *stepScene) bodies(queue string) string {
	var bodies []string
	for m, err := range s.c.Peek(s.Context(), queue, client.Filter{}) {
		bodies = append(bodies, checked(m, err).Body)
	}
	slices.Sort(bodies)
	return strings.Join(bodies, " ")
}

func (s *stepScene) waitsFor(name string) {
	s.Helper()
	until(s.T, "the wait "+name, func() bool { w := s.job().Waiting; return w != nil && w.Name == name })
}

func (s *stepScene) showsProgress(part string) {
	s.Helper()
	until(s.T, part, func() bool { return strings.Contains(s.job().Progress, part) })
}

// sending returns the function of a step that sends messages.
func sending(d client.Delivery, queue string, bodies ...string) func(context.Context) error {
	return func(context.Context) error {
		for _, body := range bodies {
			d.Send(queue, client.Message{Body: body})
		}
		return nil
	}
}

func TestParallelStepsHaveTheirOwnSends(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		mails := s.create(client.QueueSettings{})
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			var steps, begun, sent sync.WaitGroup
			begun.Add(6)
			sent.Add(6)
			for i := range 6 {
				m := client.Message{Body: fmt.Sprint(i)}
				steps.Go(func() {
					_ = d.Do(ctx, m.Body, func(ctx context.Context) error {
						begun.Done()
						begun.Wait()
						d.Send(mails, m)
						go func() { d.SendContext(ctx, mails, m); sent.Done() }()
						if sent.Wait(); i == 2 {
							return client.GiveUp(errDeclined)
						}
						return nil
					})
				})
			}
			steps.Wait()
			return errorOf(client.WaitFor[any](ctx, d, "go", client.Forever))
		})
		s.waitsFor("go")
		const want = "0 0 1 1 3 3 4 4 5 5"
		wantEqual(s, "mails during the wait", s.bodies(mails), want)
		wantEqual(s, "Sent", s.job().Steps[0].Sent, 2)
		s.signal("go")
		s.ends(client.Done, "")
		wantEqual(s, "mails after the replay", s.bodies(mails), want)
	})
}

func TestStepWaitsForItsTarget(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 1}, func(s *stepScene) {
		mails := s.queue + "-late"
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			_ = d.Do(ctx, "missing", sending(d, mails, "a"))
			_ = d.Do(ctx, "full", sending(d, mails, "b", "c"))
			return d.Wait(ctx, "nap", time.Hour)
		})
		s.showsProgress("up to 15 seconds")
		checked(s.c.CreateQueue(s.Context(), mails, client.QueueSettings{MaxLength: 1}))
		s.showsProgress("waiting for room")
		checked(s.c.PurgeQueue(s.Context(), mails))
		s.waitsFor("nap")
		wantEqual(s, "mails", s.bodies(mails), "b c")
		wantEqual(s, "progress", s.job().Progress, "")
	})
}

func TestStepWithARejectedSendIsNotSaved(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		mails := s.create(client.QueueSettings{})
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "ask", sending(d, mails, "a", ""))
		})
		s.ends(client.Dead, `message of step "ask" to `+mails+" rejected")
		wantEqual(s, "entries", len(s.job().Steps), 0)
		wantEqual(s, "mails", s.bodies(mails), "")
	})
}

func TestWorkflowMistakesMakeTheJobDead(t *testing.T) {
	m := client.Message{Body: "1"}
	waitAny := func(names ...string) handler {
		return func(ctx context.Context, d client.Delivery) error {
			_, _, err := client.WaitAny[any](ctx, d, names, 0)
			return err
		}
	}
	for want, job := range map[string]handler{
		"names, and has 0":   waitAny(),
		"names, and has 17":  waitAny(strings.Split("abcdefghijklmnopq", "")...),
		"the name of a wait": waitAny("a", ""),
		"must be above 0": func(ctx context.Context, d client.Delivery) error {
			return errorOf(client.CallWithin[any](ctx, d, "ship", "q", m, 0))
		},
		"and not empty": func(ctx context.Context, d client.Delivery) error { return d.Restart(ctx, "") },
		"through JSON":  func(ctx context.Context, d client.Delivery) error { return client.JSONRestart(ctx, d, nothing) },
		"the restart is inside a step": func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "a", func(ctx context.Context) error { return d.Restart(ctx, "1") })
		},
		`message of step "a" to q rejected`: func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "a", sending(d, "q", "\xff"))
		},
		`step "a" sends 501 messages`: func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "a", sending(d, "q", slices.Repeat([]string{"1"}, 501)...))
		},
		"failed beside a restart": func(ctx context.Context, d client.Delivery) error {
			ended := make(chan struct{})
			defer close(ended)
			inBackground(ctx, d, "a", func(context.Context) error { <-ended; return client.GiveUp(errDeclined) })
			return d.Restart(ctx, "1")
		},
		"the step's own goroutine": func(ctx context.Context, d client.Delivery) error {
			sent := make(chan struct{})
			defer close(sent)
			inBackground(ctx, d, "a", func(context.Context) error { <-sent; return nil })
			d.Send("q", m)
			return nil
		},
		"wait for its goroutines": func(ctx context.Context, d client.Delivery) error {
			err := d.Do(ctx, "a", func(step context.Context) error { ctx = step; return nil })
			d.SendContext(ctx, "q", m)
			return err
		},
	} {
		if a := clienttest.Run(t.Context(), client.Delivery{}, job); !a.Dead || !strings.Contains(a.Err.Error(), want) {
			t.Errorf("got %v, want %q", a.Err, want)
		}
	}
}
