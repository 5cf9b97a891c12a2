//go:build system

package console

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// operators are two users, each with a browser, who look after one order in a queue of its own.
type operators struct {
	*browser
	colleague *browser
	orders    string // the queue
	id        string // of the order
}

var approval = client.JobWait{Kind: client.KindSignal, Name: "approval"}

func (w *operators) order(delay time.Duration) {
	sent, err := w.api.Send(w.Context(), w.orders, client.Message{Body: `{"zip":0}`, Delay: delay, Keep: time.Hour})
	w.must(err)
	w.id = sent.MessageID
}

func (w *operators) dead() {
	w.order(0)
	w.dieAfterSteps(w.orders, "pack", client.StepOutcome{Name: "charge"}, client.StepOutcome{Name: "pack", Error: "down"})
}

func (w *operators) waiting() {
	w.order(0)
	w.run(w.orders, approval, client.StepOutcome{Name: "charge"})
}

func (w *operators) running() {
	w.order(0)
	w.lease(w.orders, 1, "shop-1")
}

func (w *operators) done() {
	w.order(0)
	w.finish(w.orders, 1, "")
}

// work runs the order with a compensation and a commit step, until it waits or dies.
func (w *operators) work(commit error) {
	handler := func(ctx context.Context, d client.Delivery) error {
		refund := client.OnRollback("refunds", client.Message{Body: "refund"})
		if err := d.Do(ctx, "charge", func(context.Context) error { return nil }, refund); err != nil {
			return err
		}
		if err := d.Do(ctx, "ship", func(context.Context) error { return commit }, client.Commit(), client.Attempts(1)); err != nil {
			return err
		}
		_, err := client.WaitFor[bool](ctx, d, "receipt", day)
		return err
	}
	options := client.WorkerOptions{Concurrency: 1, UntilEmpty: true, OnError: func(error) {}}
	if err := w.api.Work(w.Context(), w.orders, options, handler); err != nil {
		w.Error(err)
	}
}

func (w *operators) journey() string { return "/queue/message?name=" + w.orders + "&id=" + w.id }
func (w *operators) list() string    { return "/queue?name=" + w.orders }
func (w *operators) causes() string  { return "/dead-letters?q=queue:" + w.orders }
func (w *operators) workers() string { return "/queue/workers?name=" + w.orders }

// other lets the colleague finish an action on the page of the order.
func (w *operators) other(clicks ...string) {
	w.colleague.open(w.journey())
	w.colleague.click(clicks...)
	w.colleague.until("!$('#action') && $('.toast')")
}

// retried lets the colleague retry the order, which then waits for its approval.
func (w *operators) retried() {
	w.other("Retry", "Retry 1 message")
	w.run(w.orders, approval)
}

// approved lets the colleague approve the order, which then waits for a second approval.
func (w *operators) approved() {
	w.other("Send signal", "Send the signal")
	w.run(w.orders, approval)
}

// takenAgain lets the colleague take the order from its worker, and gives it to that worker again.
func (w *operators) takenAgain() {
	w.other("Take from its worker", "Return 1 message")
	w.lease(w.orders, 1, "shop-1")
}

// jobs returns all that the cluster says about the jobs of the queue.
func (w *operators) jobs() string {
	q := w.details(w.orders)
	return fmt.Sprint(w.eval("(await fetch('/console/export?name="+w.orders+"')).text()"), q.Finished, w.details("refunds").Ready)
}

// confirm presses the main button of the dialog.
func (b *browser) confirm() {
	b.Helper()
	b.until("(button => button && !button.click())($('#action [name=confirmed]'))")
}

const (
	selectAll = "Select all on this page"
	nowWaits  = "The job has moved on, so this changes nothing. Now it waits for approval."
	nowRuns   = "The job has moved on, so this changes nothing. Now it is leased."
	tooLate   = `cannot be rolled back, because its commit "ship" has begun`
)

// staleActions has the ways to act on a job. In each, a user opens the dialog, the job moves on,
// and the user confirms.
var staleActions = []struct {
	kind, name string
	stage      func(*operators)
	page       func(*operators) string
	clicks     []string
	fields     []string
	meanwhile  func(*operators)
	says       string
}{
	{"retry", "dead", (*operators).dead, (*operators).journey, []string{"Retry"}, nil, (*operators).retried, nowWaits},
	{"retry", "in its backoff", func(w *operators) {
		_, err := w.api.UpdateQueue(w.Context(), w.orders, client.QueueUpdate{MaxAttempts: new(int64(5)), RetryDelay: new(int64(600))})
		w.must(err)
		w.order(0)
		w.kill(w.orders, 1, "down")
	}, (*operators).journey, []string{"Retry"}, nil, (*operators).retried, nowWaits},
	{"retry", "dead again", (*operators).dead, (*operators).journey, []string{"Retry"}, nil, func(w *operators) {
		w.other("Retry", "Retry 1 message")
		w.kill(w.orders, 1, "another_error")
	}, "Now it is dead."},
	{"retry", "selection", (*operators).dead, (*operators).list, []string{selectAll, "Retry failed"}, nil, (*operators).retried, nowWaits},
	{"retry", "filter", (*operators).dead, (*operators).list, []string{selectAll, "Select all 1", "Retry failed"}, nil, (*operators).retried, "0 are ready again."},
	{"retry", "cause", (*operators).dead, (*operators).causes, []string{"Retry 1 message"}, nil, (*operators).retried, "0 are ready again."},
	{"start", "scheduled", func(w *operators) { w.order(3 * day) }, (*operators).journey, []string{"Start now"}, nil, func(w *operators) {
		w.other("Start now", "Start 1 message")
		w.run(w.orders, approval)
	}, nowWaits},
	{"return", "running", (*operators).running, (*operators).journey, []string{"Take from its worker"}, nil, (*operators).takenAgain, nowRuns},
	{"return", "worker", (*operators).running, (*operators).workers, []string{"Return 1 message"}, nil, (*operators).takenAgain, "0 are ready again."},
	{"edit", "edited", (*operators).dead, (*operators).journey, []string{"Edit and retry"}, []string{"body", `{"zip":1}`}, func(w *operators) {
		w.colleague.open(w.journey())
		w.colleague.click("Edit and retry")
		w.colleague.fill("body", `{"zip":2}`)
		w.colleague.confirm()
		w.has(w.orders, 1, 0)
	}, "Now it is ready."},
	{"redo", "step", (*operators).dead, (*operators).journey, []string{"Redo charge"}, nil, (*operators).retried, nowWaits},
	{"redo", "selection", (*operators).dead, (*operators).list, []string{selectAll, "Redo 1"}, []string{"steps", "charge"}, (*operators).retried, nowWaits},
	{"redo", "cause", (*operators).dead, (*operators).causes, []string{"Redo steps"}, []string{"steps", "charge"}, func(w *operators) {
		w.other("Retry", "Retry 1 message")
		w.kill(w.orders, 1, "failed: pack")
	}, "0 are ready again."},
	{"rerun", "done", (*operators).done, (*operators).journey, []string{"Rerun"}, nil, func(w *operators) { w.other("Rerun", "Rerun 1 message") }, "The job has moved on"},
	{"move", "selection", (*operators).dead, (*operators).list, []string{selectAll, "Move 1"}, []string{"to", "refunds"}, (*operators).retried, nowWaits},
	{"move", "filter", (*operators).dead, (*operators).list, []string{selectAll, "Select all 1", "Move 1"}, []string{"to", "refunds"}, (*operators).retried, "0 are moved."},
	{"delete", "running", (*operators).running, (*operators).journey, []string{"Delete 1 message"}, nil, (*operators).takenAgain, nowRuns},
	{"delete", "selection", (*operators).dead, (*operators).list, []string{selectAll, "Delete 1"}, nil, (*operators).retried, nowWaits},
	{"delete", "filter", (*operators).dead, (*operators).list, []string{selectAll, "Select all 1", "Delete 1"}, nil, (*operators).retried, "0 are deleted."},
	{"delete", "cause", (*operators).dead, (*operators).causes, []string{"Delete 1 message"}, nil, (*operators).retried, "0 are deleted."},
	{"stop", "selection", func(w *operators) { w.order(0) }, (*operators).list, []string{selectAll, "Stop 1"}, nil,
		func(w *operators) { w.work(nil) }, "1 was skipped, because its commit has begun"},
	{"stop", "filter", (*operators).dead, func(w *operators) string { return w.list() + "&q=dead" },
		[]string{selectAll, "Select all 1", "Stop 1"}, nil, (*operators).retried, "0 are stopped."},
	{"stop-job", "shipped", func(w *operators) { w.order(0) }, (*operators).journey, []string{"Stop"}, nil,
		func(w *operators) { w.work(nil) }, tooLate},
	{"stop-job", "forced", func(w *operators) {
		w.order(0)
		w.work(errors.New("no response"))
	}, (*operators).journey, []string{"Force a rollback"}, []string{"typed", "force"}, func(w *operators) {
		w.other("Retry", "Retry 1 message")
		w.work(errors.New("no response"))
	}, "Now it is dead."},
	{"signal", "approved", (*operators).waiting, (*operators).journey, []string{"Send signal"}, nil, (*operators).approved, nowWaits},
	{"end-wait", "approved", (*operators).waiting, (*operators).journey, []string{"Time out now"}, nil, (*operators).approved, nowWaits},
	{"cancel-job", "approved", (*operators).waiting, (*operators).journey, []string{"Cancel"}, nil, (*operators).approved, nowWaits},
	{"cancel-job", "cancelled", (*operators).waiting, (*operators).journey, []string{"Cancel"}, nil,
		func(w *operators) { w.other("Cancel", "Cancel the job") }, "Now it is cancelled."},
}

// notOnJobs matches the actions whose subject is no job. A purge, an erasure and the cancel of a set
// say that they take all jobs, whatever those are doing.
var notOnJobs = regexp.MustCompile(`^(send|pause|resume|purge|erase|transfer)$|subscribe|` +
	`\b(queue|topic|limiter|member|task|schedule|set|key|user|password|issuer|node|cluster)\b`)

func TestSystemEveryActionOnJobsHasAStaleCase(t *testing.T) {
	covered := map[string]bool{}
	for _, c := range staleActions {
		covered[c.kind] = true
	}
	for kind := range actionKinds {
		if !covered[kind] && !notOnJobs.MatchString(kind) {
			t.Errorf("add the action %q to staleActions, or to notOnJobs", kind)
		}
	}
}

// TestSystemTwoUsers lets jobs move on while a dialog is open, and then loses responses and leaders.
func TestSystemTwoUsers(t *testing.T) {
	first := startBrowser(t)
	first.logIn("admin")
	first.request(first.plainClient("admin"), Path, "do=create-user&name=bob&can=manage+*&confirmed=yes&password="+url.QueryEscape(password))
	second := *first
	second.address = first.cluster.Nodes[2].URL()
	second.openTab()
	second.logIn("bob")
	first.queue("refunds", 0)
	queues := 0
	run := func(name string, walk func(*operators)) {
		t.Run(name, func(t *testing.T) {
			own, colleague := *first, second
			own.TB, colleague.TB = t, t
			queues++
			w := &operators{browser: &own, colleague: &colleague, orders: fmt.Sprint("orders-", queues)}
			w.queue(w.orders, 0)
			walk(w)
		})
	}
	for _, c := range staleActions {
		run(c.kind+" "+c.name, func(w *operators) {
			c.stage(w)
			w.open(c.page(w))
			w.click(c.clicks...)
			w.until("$('#action [name=do]')?.value == %q && $('#action [name=confirmed]')", c.kind)
			w.fill(c.fields...)
			w.eval("clearTimeout(typing)") // or a preview could notice the change before the confirmation does
			shown := w.jobs()
			c.meanwhile(w)
			want := w.jobs()
			w.check(want != shown, "the job has not moved on")
			w.confirm()
			w.sees(c.says)
			if strings.HasPrefix(c.says, "0 are") {
				w.until("$('#task-' + Math.max(...$$('.task').map(task => task.id.slice(5)))).innerText.match(/%s.*Finished/s)", c.says)
			}
			if got := w.jobs(); got != want {
				w.Errorf("the jobs were\n%s\nand are\n%s", want, got)
			}
			if c.kind == "edit" {
				w.until("$('#action textarea').value == %q", c.fields[1])
			}
		})
	}
	run("a stop during an attempt that commits", stopDuringACommit)
	for _, c := range dialogJourneys {
		run(c.name, c.walk)
	}
	run("the leader changes", actDuringAnElection)
}

// stopDuringACommit leaves the refusal to the cluster, because the job stays in the same attempt.
func stopDuringACommit(w *operators) {
	w.order(0)
	job := w.lease(w.orders, 1, "shop-1")[0]
	w.open(w.journey())
	w.click("Stop")
	w.until("$('#action [name=confirmed]')")
	w.must(w.api.SaveStep(w.Context(), w.orders, job.ReceiptHandle, time.Hour, client.StepOutcome{Name: "reserve"}))
	w.confirm()
	w.sees("Stop requested by admin") // an ordinary step is no reason to refuse
	w.must(w.api.DeleteWithResult(w.Context(), w.orders, job.ReceiptHandle, ""))

	w.order(0)
	charged, mayShip, shipped := make(chan struct{}), make(chan struct{}), make(chan struct{})
	mayEnd, ended := make(chan struct{}), make(chan error, 1)
	ctx, cancel := context.WithCancel(w.Context())
	defer cancel()
	await := func(c <-chan struct{}) {
		select {
		case <-c:
		case <-ctx.Done():
		}
	}
	go func() {
		ended <- w.api.Work(ctx, w.orders, client.WorkerOptions{Concurrency: 1, UntilEmpty: true}, func(ctx context.Context, d client.Delivery) error {
			nothing := func(context.Context) error { return nil }
			charge := d.Do(ctx, "charge", nothing, client.OnRollback("refunds", client.Message{Body: "refund"}))
			close(charged)
			await(mayShip)
			ship := d.Do(ctx, "ship", nothing, client.Commit())
			close(shipped)
			await(mayEnd)
			return errors.Join(charge, ship)
		})
	}()
	await(charged)
	w.open(w.journey())
	w.click("Stop")
	w.sees("it sends 1 compensation")
	close(mayShip)
	await(shipped)
	w.confirm()
	w.sees(tooLate)
	close(mayEnd)
	w.must(<-ended)
	w.open(w.journey())
	w.sees("Done after 2 steps")
}

// actDuringAnElection confirms while the leader is frozen, and again until the page has a result.
// The frozen leader holds the first request, and gets to it after the election.
func actDuringAnElection(w *operators) {
	during := func(page string, prepare func(), result string) {
		leader, err := w.cluster.WaitLeader(w.Context())
		w.must(err)
		follower := w.cluster.Others(leader)[0]
		w.address = follower.URL()
		w.open(page)
		prepare()
		w.eval("live = false")
		w.must(leader.Pause())
		w.must(nodes.Until(w.Context(), 4*patience, result, func() error {
			script := fmt.Sprintf(`busy || $('[data-checking]') ? false : Boolean(document.body.innerText.match(/%s/) ||
				($('[name=confirmed]', $('#action') ?? document)?.click(), false))`, result)
			if got, err := w.try(script); got != "true" {
				return errors.Join(errors.New("no result yet"), err)
			}
			return nil
		}))
		view, err := follower.View(w.Context())
		w.must(err)
		w.check(view.Leader != leader.Name, view)
		w.must(leader.Resume())
		w.must(leader.WaitReady(w.Context()))
	}
	during("/send?name="+w.orders, func() { w.fill("body", "{}") }, "1 message sent")
	w.has(w.orders, 1, 0)
	w.id = w.kill(w.orders, 1, "down")

	open := func(button string) func() {
		return func() {
			w.click(button)
			w.until("$('#action [name=confirmed]')")
		}
	}
	during(w.journey(), open("Retry"), "1 message is ready again|Now it is ready")
	w.run(w.orders, approval)
	during(w.journey(), open("Send signal"), "The job has the signal|Now it is ready")
	w.has(w.orders, 1, 0)
	steps := w.lease(w.orders, 1, "shop-1")[0].Steps
	w.check(len(steps) == 1 && steps[0].Kind == client.KindSignal, steps)
}
