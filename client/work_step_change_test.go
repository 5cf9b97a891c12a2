package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// entries returns one for each word, such as "step:charge". A "!" makes it void, and a "@" foreign.
func entries(words string) (all []client.StepEntry) {
	for word := range strings.FieldsSeq(words) {
		kind, name, _ := strings.Cut(strings.TrimRight(word, "!@"), ":")
		e := client.StepEntry{Kind: client.StepKind(kind), Name: name, Time: time.Now()}
		if e.Kind == client.KindStop {
			e.Ends = client.KindSleep
		}
		if strings.HasSuffix(word, "!") {
			e.Voided = new(e.Time.Add(-time.Second))
		}
		if strings.HasSuffix(word, "@") {
			e.SavedIn = "other"
		}
		all = append(all, e)
	}
	return all
}

func isHeld(a clienttest.Attempt) bool {
	return strings.HasPrefix(fmt.Sprint(a.Err), "code_changed: ") && !a.Dead && !a.RolledBack
}

func TestChangedCodeHoldsTheJob(t *testing.T) {
	collectLog(t)
	for name, test := range map[string]struct{ saved, code, want string }{
		"renamed step":         {"step:charge", "pay ship", "held []"},
		"renamed begun step":   {"step:quote compensation:charge", "quote pay ship", "held []"},
		"step before a commit": {"step:charge commit:ship", "charge pack ship", "held []"},
		"retried begun step":   {"step:quote compensation:charge", "quote charge ship", "[charge ship]"},
		"inserted step":        {"step:charge step:pack", "charge check pack", "held []"},
		"inserted wait":        {"step:charge", "~cool charge", "held []"},
		"removed newest step":  {"step:charge step:pack sleep:cool signal:paid", "charge ~cool ship", "held []"},
		"removed timeout":      {"timeout:paid", "ship", "held []"},
		"removed stop":         {"step:charge stop:cool", "charge ship", "held []"},
		"return before a stop": {"step:charge stop:cool", "charge", "held []"},
		"other early return":   {"step:charge step:pack", "charge", "[]"},
		"removed older step":   {"step:charge step:pack", "pack ship", "[ship]"},
		"removed sleep":        {"step:charge sleep:cool", "charge ship", "[ship]"},
		"early signal":         {"step:charge signal:paid", "charge pack ?paid ship", "[pack ship]"},
		"void step":            {"step:charge step:pack!", "charge check pack", "[check pack]"},
		"foreign step":         {"step:charge step:tell@", "charge ship", "[ship]"},
		"redone step":          {"step:charge! step:pack", "charge check pack", "[charge check]"},
		"repeated wait":        {"timeout:paid! step:pack", "?paid pack ship", "[ship]"},
		"clean-up":             {"stop:cool", "try ~cool ship", "[refund]"},
	} {
		synctest.Test(t, func(t *testing.T) {
			var ran []string
			d, paid := client.Delivery{Steps: entries(test.saved)}, clienttest.WithSignal("paid", nil)
			a := clienttest.Run(t.Context(), d, program(test.code, &ran), paid)
			got := fmt.Sprint(ran)
			if isHeld(a) {
				got = "held " + got
			}
			wantEqual(t, name, got, test.want)
		})
	}
}

func TestRedoMayLeadElsewhere(t *testing.T) {
	book := func(ctx context.Context, d client.Delivery) error {
		if _, err := client.Call[any](ctx, d, "book", "hotels", client.Message{Body: "1"}); err != nil {
			return err
		}
		return program("ship", new([]string))(ctx, d)
	}
	synctest.Test(t, func(t *testing.T) {
		run := func(job handler, saved []client.StepEntry) clienttest.Attempt {
			return clienttest.Run(t.Context(), client.Delivery{Steps: saved}, job)
		}
		saved := entries("call:book child:book step:refund")
		saved[0].RepeatedAfter, saved[1].Index = 3, new(0)
		wantEqual(t, "call after the step", run(book, saved).Err, nil)
		saved[0].RepeatedAfter = 2
		wantEqual(t, "call before the step is held", isHeld(run(book, saved)), true)

		review := program("?paid ship", new([]string))
		saved = entries("timeout:paid! signal:paid step:remind")
		wantEqual(t, "redo before the step is held", isHeld(run(review, saved)), true)
		saved[0].Voided = &saved[2].Time
		wantEqual(t, "redo after the step", run(review, saved).Err, nil)
	})
}

func TestChangedCodeCannotBeCaught(t *testing.T) {
	for name, begin := range map[string]handler{
		`step "pay"`:  func(ctx context.Context, d client.Delivery) error { return d.Do(ctx, "pay", nil) },
		"the restart": func(ctx context.Context, d client.Delivery) error { return d.Restart(ctx, "2") },
		`call "pay"`: func(ctx context.Context, d client.Delivery) error {
			_, err := client.Call[int](ctx, d, "pay", "bank", client.Message{Body: "1"})
			return err
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			job := func(ctx context.Context, d client.Delivery) error {
				d.Has("charge")
				return client.GiveUp(begin(ctx, d))
			}
			d := client.Delivery{Steps: entries("compensation:charge step:charge")}
			a := clienttest.Run(t.Context(), d, job)
			if !isHeld(a) || !strings.Contains(a.Err.Error(), name) || !strings.Contains(a.Err.Error(), `step "charge"`) {
				t.Errorf("%s: got %+v", name, a)
			}
		})
	}
	letter := client.Delivery{Steps: entries("step:charge"), SystemAttributes: map[string]string{"DeadLetterQueueSource": "q"}}
	wantEqual(t, "dead letter", clienttest.Run(t.Context(), letter, program("tell", new([]string))).Err, nil)
}

// together runs each handler in a goroutine, a second after the one before.
func together(all ...handler) handler {
	return func(ctx context.Context, d client.Delivery) error {
		var running sync.WaitGroup
		errs := make([]error, len(all))
		for i, branch := range all {
			running.Go(func() {
				time.Sleep(time.Duration(i) * time.Second)
				errs[i] = branch(ctx, d)
			})
		}
		running.Wait()
		return errors.Join(errs...)
	}
}

func TestPatternsAreNotHeld(t *testing.T) {
	code := func(words string) handler { return program(words, new([]string)) }
	timeout, approve := clienttest.WithSignal("yes", clienttest.ErrTimeout), clienttest.WithSignal("no", nil)
	for name, test := range map[string]struct {
		saved   string
		job     handler
		options []clienttest.RunOption
	}{
		"loop with sleeps":      {"", code("poll-1 ~pause poll-2 ~pause poll-3"), nil},
		"step in slower branch": {"step:mail", together(code("pay"), code("mail")), nil},
		"wait in faster branch": {"step:mail", together(code("~cool ship"), code("mail")), nil},
		"reminders": {"", func(ctx context.Context, d client.Delivery) (err error) {
			for _, subject := range []string{"request", "reminder"} {
				if err = code(subject+" ?yes,no decide")(ctx, d); !client.IsFailure(err) {
					break
				}
			}
			return err
		}, []clienttest.RunOption{timeout, approve}},
		"pages": {"", func(ctx context.Context, d client.Delivery) error {
			if err := code("read")(ctx, d); err != nil || d.Body == "last" {
				return err
			}
			if _, err := client.Call[int](ctx, d, "store", "rows", client.Message{Body: "1"}); err != nil {
				return err
			}
			return d.Restart(ctx, "last")
		}, []clienttest.RunOption{clienttest.WithChildren("store", 1)}},
		"fallback": {"", func(ctx context.Context, d client.Delivery) error {
			if err := d.Do(ctx, "bank-a", failWith(errOutage), client.Attempts(1)); !client.IsFailure(err) {
				return err
			}
			return code("bank-b ~cool ship")(ctx, d)
		}, nil},
		"guard and stub": {"step:old step:ship", func(ctx context.Context, d client.Delivery) error {
			if d.Has("discount") || !d.Has("ship") {
				return errors.New("the guard lets an older job in")
			}
			return code("old ship mail")(ctx, d)
		}, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			d := client.Delivery{Steps: entries(test.saved)}
			wantEqual(t, name, clienttest.Run(t.Context(), d, test.job, test.options...).Err, nil)
		})
	}
}

func TestHasSeesABegunStep(t *testing.T) {
	for _, saved := range []string{"compensation:charge", "commit:charge"} {
		var got []bool
		job := func(_ context.Context, d client.Delivery) error {
			got = append(got, d.Has("charge"))
			return errOutage
		}
		clienttest.Run(t.Context(), client.Delivery{Steps: entries(saved)}, job)
		clienttest.Run(t.Context(), client.Delivery{Steps: entries(saved + "!")}, job)
		wantEqual(t, saved, fmt.Sprint(got), "[true false]")
	}
}

func TestPacedBranchGetsTimeWhileItPassesEntries(t *testing.T) {
	for pause, wantHeld := range map[time.Duration]bool{1500 * time.Millisecond: false, 5 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			paced := func(ctx context.Context, d client.Delivery) (err error) {
				for _, page := range []string{"a", "b", "c", "d"} {
					time.Sleep(pause)
					err = errors.Join(err, d.Do(ctx, page, func(context.Context) error { return errOutage }))
				}
				return err
			}
			d := client.Delivery{Steps: entries("step:a step:b step:c step:d")}
			a := clienttest.Run(t.Context(), d, together(paced, program("upload", new([]string))))
			wantEqual(t, fmt.Sprint("held with pauses of ", pause), isHeld(a), wantHeld)
		})
	}
}

func TestWaitDoesNotOvertakeAnEarlierStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ran []string
		job := together(program("ask", &ran), program("mail ?yes", &ran))
		a := clienttest.Run(t.Context(), client.Delivery{Steps: entries("step:mail")}, job)
		wantEqual(t, "entry after the saved one", a.Steps[1].Name, "ask")
	})
}

func TestHeldJobContinuesAfterARevert(t *testing.T) {
	onBothProtocols(t, client.QueueSettings{}, func(s *stepScene) {
		var ran []string
		deploy := func(code string) (stop func()) {
			return s.work(s.queue, client.WorkerOptions{}, program(code, &ran))
		}
		stop := deploy("charge try ~cool ship")
		until(s.T, "the sleep", func() bool { return s.job().Waiting != nil })
		stop()
		s.stop()
		stop = deploy("charge")
		until(s.T, "the hold", func() bool {
			return slices.ContainsFunc(s.job().Failures, func(f client.Failure) bool {
				return strings.HasPrefix(f.Error, "code_changed: the handler has returned")
			})
		})
		stop()
		stop = deploy("charge try ~cool ship")
		s.ends(client.Cancelled, "")
		stop()
		wantEqual(s, "steps", fmt.Sprint(ran), "[charge refund]")
	})
}

func TestCheckFindsChangedCode(t *testing.T) {
	var ran []string
	code := func(words string) handler { return program(words, &ran) }
	cool := &client.Waiting{Kind: client.KindSleep, Name: "cool"}
	guarded := func(ctx context.Context, d client.Delivery) error {
		if d.Has("discount") || !d.Has("cool") {
			return code("charge pack discount ~cool")(ctx, d)
		}
		return code("charge pack ~cool")(ctx, d)
	}
	untilCool := func(ctx context.Context, d client.Delivery) error {
		if d.Has("cool") {
			return nil
		}
		return code("charge pack ~cool")(ctx, d)
	}
	effect := func(ctx context.Context, d client.Delivery) error {
		err := code("charge pack")(ctx, d)
		if err == nil {
			ran = append(ran, "code after the newest step")
		}
		return err
	}
	careless := func(ctx context.Context, d client.Delivery) error {
		return errors.Join(code("new")(ctx, d), code("charge pack")(ctx, d))
	}
	for name, test := range map[string]struct {
		waiting *client.Waiting
		job     handler
		isHit   bool
	}{
		"unchanged":            {nil, effect, false},
		"other branch":         {nil, branches(code("new"), code("charge pack")), false},
		"renamed":              {nil, code("pay pack"), true},
		"ignored error":        {nil, careless, true},
		"removed before wait":  {cool, code("charge ~cool"), true},
		"guard before a wait":  {cool, guarded, false},
		"guard around its own": {cool, untilCool, false},
	} {
		m := client.Peeked{Waiting: test.waiting, Steps: entries("step:charge step:pack")}
		var err error
		synctest.Test(t, func(t *testing.T) { err = apphook.Replay(t.Context(), m, test.job) })
		wantEqual(t, fmt.Sprint(name, " fails with ", err), err != nil, test.isHit)
	}
	wantEqual(t, "what has run", fmt.Sprint(ran), "[]")
}
