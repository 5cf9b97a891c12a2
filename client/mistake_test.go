package client_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

func stepReturning[T any](value T) handler {
	return func(ctx context.Context, d client.Delivery) error {
		_, err := client.Step(ctx, d, "x", func(context.Context) (T, error) { return value, nil })
		return err
	}
}

var delayedSignal = client.Message{Body: "1", Key: "k", IfExists: client.IfExistsSignal, Delay: time.Hour}

func TestMistakeWarnsOrFailsOrIsSilent(t *testing.T) {
	for code, job := range map[string]handler{
		"step_value_changes": stepReturning[any](7),
		"second_wait": func(ctx context.Context, d client.Delivery) error {
			return errors.Join(d.Wait(ctx, "a", 0), d.Wait(ctx, "b", 0))
		},
		"unsent_follow_ups": func(ctx context.Context, d client.Delivery) error {
			d.Send("q", client.Message{Body: "1"})
			return d.Wait(ctx, "a", 0)
		},
		"dropped_follow_ups": func(_ context.Context, d client.Delivery) error {
			d.Send("q", client.Message{Body: "1"})
			return client.GiveUp(errOutage)
		},
		"signal_ignores_delay": func(_ context.Context, d client.Delivery) error {
			d.Send("q", delayedSignal)
			return nil
		},
	} {
		t.Run(code, func(t *testing.T) {
			log, text := collectLog(t), regexp.MustCompile(`\[`+code+` at \S+/mistake_test.go:\d+\]`)
			run := func(strict, silence string, fails bool) {
				t.Setenv("FASTQUEUE_STRICT", strict)
				t.Setenv("FASTQUEUE_SILENCE", silence)
				d := client.Delivery{Body: "1", LastAttempt: true}
				a := clienttest.Run(t.Context(), d, func(ctx context.Context, d client.Delivery) error {
					if err := d.Do(ctx, "charge", nothing, client.OnRollback("refunds", client.Message{Body: "1"})); err != nil {
						return err
					}
					return job(ctx, d)
				})
				if text.MatchString(fmt.Sprint(a.Err)) != fails || fails && a.RolledBack {
					t.Errorf("strict %q, silence %q: %+v", strict, silence, a)
				}
			}
			run("1", "other, "+code, false)
			wantEqual(t, "lines", log.logged(), 0)
			run("", "", false)
			wantEqual(t, "warnings", log.logged("WARN", "code="+code, "mistake_test.go:"), 1)
			run("true", "other", true)
		})
	}
}

func TestStepThatChangesATypeIsReported(t *testing.T) {
	type row struct {
		At    time.Time
		Count map[int]int
		Extra any
	}
	for want, jobs := range [][]handler{
		{stepReturning(7), stepReturning[any](nil), stepReturning(&row{time.Now(), map[int]int{7: 20}, []any{1.5, "a", nil}})},
		{stepReturning[any](0), stepReturning[any](row{}), stepReturning(row{Extra: time.Now()}), stepReturning(map[string]any{"n": 1})},
	} {
		for i, job := range jobs {
			log := collectLog(t)
			check(clienttest.Run(t.Context(), client.Delivery{}, job).Err)
			wantEqual(t, fmt.Sprint("warnings of job ", i), log.logged("step_value_changes"), want)
		}
	}
}

func TestStrictModeWithANode(t *testing.T) {
	t.Setenv("FASTQUEUE_STRICT", "1")
	onBothProtocols(t, client.QueueSettings{MaxAttempts: 2}, func(s *stepScene) {
		_, err := s.c.Send(s.Context(), s.queue, delayedSignal)
		_, batchErr := s.c.SendBatch(s.Context(), s.queue, []client.Message{delayedSignal})
		wantEqual(s, "rejected", err != nil && batchErr != nil, true)
		wantEqual(s, "code", err.(*client.Error).Code, "signal_ignores_delay")
		wantEqual(s, "jobs", checked(s.c.Queue(s.Context(), s.queue)).MessageCount, 1)
		s.work(s.queue, client.WorkerOptions{}, client.JSONJob(func(context.Context, client.Delivery, int) (string, error) {
			return "\xff", nil
		}))
		s.ends(client.Dead, "mistake_test.go:")
		wantEqual(s, "attempts", s.logged("ERROR", "code=value_changes"), 2)
	})
}

func TestLogHandlerNamesTheJob(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		log := slog.New(client.LogHandler(slog.NewTextHandler(s.logLines, nil))).With("own", 1)
		s.id = checked(s.c.Send(s.Context(), s.queue, client.Message{Body: "1", Group: "ada"})).MessageID
		s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
			if d.ReceiveCount() == 1 {
				return errOutage
			}
			return d.Do(ctx, "x", func(ctx context.Context) error {
				log.InfoContext(ctx, "inside")
				return nil
			}, client.Timeout(time.Minute))
		})
		s.ends(client.Done, "")
		log.Info("outside")
		wantEqual(s, "inside", s.logged("own=1 job_id="+s.id+" job_queue="+s.queue+" job_attempt=2 job_group=ada"), 1)
		wantEqual(s, "outside", s.logged("msg=outside own=1\n"), 1)
	})
}

func TestMiddlewareThatSwallowsARetry(t *testing.T) {
	limited := client.PauseQueue(time.Hour, errOutage)
	swallow := func(ctx context.Context, _ string, d client.Delivery, next func(context.Context, client.Delivery) error) error {
		_ = next(ctx, d)
		return nil
	}
	inStep := func(ctx context.Context, d client.Delivery) error {
		return d.Do(ctx, "ask", func(context.Context) error { return limited })
	}
	for name, c := range map[string]struct {
		job      handler
		attempts int
		state    client.State
	}{
		"last attempt": {failsWith(limited), 1, client.Done},
		"give up":      {failsWith(client.GiveUp(limited)), 2, client.Done},
		"step":         {inStep, 2, client.Delayed},
	} {
		t.Run(name, func(t *testing.T) {
			onBothProtocols(t, client.QueueSettings{MaxAttempts: int64(c.attempts)}, func(s *stepScene) {
				stop := s.work(s.queue, client.WorkerOptions{Middleware: swallow}, c.job)
				s.reaches(c.state)
				stop()
				wantEqual(s, "blames the middleware", strings.Contains(fmt.Sprint(s.job().Failures), "swallowed_retry"), false)
				wantEqual(s, "paused", s.isPaused(), true)
			})
		})
	}
}

func TestStepThatDropsAFieldIsReported(t *testing.T) {
	type charge struct {
		ID     string
		amount int
		cached string `json:"-"`
	}
	for want, value := range []charge{{ID: "a", cached: "b"}, {ID: "a", amount: 5}} {
		log := collectLog(t)
		check(clienttest.Run(t.Context(), client.Delivery{}, stepReturning(value)).Err)
		wantEqual(t, "warnings", log.logged("step_value_changes"), want)
	}
}

func TestOrderOfItemsOnlyWarnsInStrictMode(t *testing.T) {
	t.Setenv("FASTQUEUE_STRICT", "1")
	log, items := collectLog(t), []client.Message{{Body: "a"}, {Body: "b"}}
	job := func(ctx context.Context, d client.Delivery) error {
		items = []client.Message{items[1], items[0]}
		_, err := client.CallMany[int](ctx, d, "all", "children", items)
		return err
	}
	a := clienttest.Run(t.Context(), client.Delivery{}, job, clienttest.WithChildren("all", 1, 2))
	if a.Err != nil {
		t.Error(a.Err)
	}
	wantEqual(t, "warnings", log.logged("WARN", "code=call_order"), 1)
}
