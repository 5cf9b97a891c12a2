package fsm

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/jobid"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// callChildren lets each of the received jobs of the queue q call limits.MaxChildren jobs in parts.
func (d *driver) callChildren(received *fsmpb.Result) {
	for _, r := range receiptsOf(received.GetReceive()) {
		w := &fsmpb.Wait{Kind: fsmpb.StepKind_CALL, Name: "all", Queue: "parts"}
		w.Children = send("", limits.MaxChildren).GetSendMessage().Messages
		result := d.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: r, Wait: w}))[0]
		if err := result.GetReturn().Messages[0].Error; err != nil {
			d.tb.Fatal(err)
		}
	}
}

// endParents cancels or purges parents with one command, and checks that each log entry cancels a
// limited number of their children. It returns the time of the slowest log entry.
func endParents(tb testing.TB, how string, parents int) (slowest time.Duration) {
	d := newDriver(tb, tb.TempDir())
	defer d.close()
	received := d.apply(createQueue("q"), createQueue("parts"), send("q", parents), receive("q", parents))[3]
	d.callChildren(received)
	commands := []*fsmpb.Command{deleteReceived("q", received)}
	for _, r := range commands[0].GetDeleteMessage().Receipts {
		r.Queue, r.Delivery = 0, 0
	}
	if how == "purge" {
		commands[0].Op = &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "q"}}
	}
	for parts, entries := d.fsm.state.queues["parts"], 0; parts.Length() > 0; entries++ {
		before, began := parts.Length(), time.Now()
		d.apply(commands...)
		slowest, commands = max(slowest, time.Since(began)), nil
		if n := before - parts.Length(); n > maxDuePerEntry+maxDuePerTurn || entries > parents {
			tb.Fatalf("log entry %d has cancelled %d children, and %d are left", entries, n, parts.Length())
		}
	}
	if problems := d.fsm.Verify(); len(problems) > 0 {
		tb.Error(problems)
	}
	return slowest
}

func TestAnEntryCancelsALimitedNumberOfChildren(t *testing.T) {
	endParents(t, "cancel", 10)
	endParents(t, "purge", 10)
}

// BenchmarkCancelParents cancels 1,000 parents with 500 children each.
func BenchmarkCancelParents(b *testing.B) {
	for b.Loop() {
		b.ReportMetric(endParents(b, "cancel", 1_000).Seconds()*1e3, "slowest-entry-ms")
	}
}

func TestLargeChildrenAreRevivedInSeveralCalls(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.fsm.state.budget.copiesBytes = 100 << 10
	d.callChildren(d.apply(createQueue("q"), createQueue("parts"), send("q", 1), receive("q", 1))[3])
	var commands []*fsmpb.Command
	for _, r := range receiptsOf(d.apply(receive("parts", limits.MaxChildren))[0].GetReceive()) {
		commands = append(commands, saveStep("parts", r, &fsmpb.Step{Name: "charge"}))
		commands = append(commands, returnJobs("parts", &fsmpb.MessageReturn{Receipt: r, Dead: true}))
	}
	d.apply(commands...)
	r := receiptsOf(d.apply(receive("q", 1))[0].GetReceive())[0]
	d.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: r, Dead: true, FailedStep: "all"}))
	d.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: r.Number}}))
	next, calls := d.fsm.state.nextNumber, 0
	for ; d.fsm.state.queues["parts"].Length() > 0 && calls < 10; calls++ {
		d.callChildren(d.apply(receive("q", 1))[0])
		d.apply(deleteReceived("parts", d.apply(receive("parts", limits.MaxChildren))[0]))
	}
	last := d.apply(receive("q", 1))[0].GetReceive()
	d.fsm.FillMessages(last)
	for _, e := range last.Deliveries[0].Steps {
		if e.VoidMs != 0 || e.Error != "" {
			t.Fatalf("the parent has the entry %v", e)
		}
	}
	if sent := d.fsm.state.nextNumber - next; calls != 3 || sent > 0 {
		t.Errorf("%d calls have sent %d new children, want 3 and 0", calls, sent)
	}
	checkState(t, d.fsm)
}

func TestAnEntryRewritesALimitedAmountOfTries(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	r := receiptsOf(d.apply(createQueue("q"), send("q", 1), receive("q", 1))[2].GetReceive())[0]
	var commands []*fsmpb.Command
	for i := range limits.MaxSteps {
		commands = append(commands, saveStep("q", r, nil))
		commands[i].GetChangeVisibility().Changes[0].Try = &fsmpb.Try{Name: jobid.Format(uint64(i)), Count: 1}
	}
	last := func(all []*fsmpb.Result) string { return all[len(all)-1].GetChangeVisibility().Errors[0].Code }
	first, again := last(d.apply(commands...)), last(d.apply(commands[limits.MaxSteps-1]))
	if first != errcode.TooManyMoves || again != "" {
		t.Errorf("the last try gets %q, and in the next log entry %q", first, again)
	}
}

// Each stopped child withdraws its own commit, so one stop can reach the square of limits.MaxChildren jobs.
func TestAnEntryWithdrawsALimitedNumberOfCommits(t *testing.T) {
	const children = 10
	for _, how := range []string{"stop", "timeout", "cancel"} {
		t.Run(how, func(t *testing.T) {
			d := newDriver(t, t.TempDir())
			defer d.close()
			for _, name := range []string{"top", "q", "parts"} {
				d.apply(createQueue(name))
			}
			call := func(from string, r *fsmpb.MessageReturn, to string, count int) {
				r.Wait.Kind, r.Wait.Name, r.Wait.Queue, r.Wait.Stoppable = fsmpb.StepKind_CALL, "all", to, true
				r.Wait.Children = send("", count).GetSendMessage().Messages
				if err := d.apply(returnJobs(from, r))[0].GetReturn().Messages[0].Error; err != nil {
					t.Fatal(err)
				}
			}
			top := receiptsOf(d.apply(send("top", 1), receiveSagas("top", 1))[1].GetReceive())[0]
			call("top", &fsmpb.MessageReturn{Receipt: top, DelayS: proto.Uint32(5), Wait: &fsmpb.Wait{HasTimeout: true}}, "q", children)
			for _, r := range receiptsOf(d.apply(receiveSagas("q", children))[0].GetReceive()) {
				commit := &fsmpb.Wait{Rollback: &fsmpb.RollbackOptions{Commit: true}}
				call("q", &fsmpb.MessageReturn{Receipt: r, Wait: commit}, "parts", limits.MaxChildren)
			}
			end := tick()
			switch how {
			case "stop":
				end = stopByID("top", top.Number)
			case "timeout":
				d.now += 5_000
			case "cancel":
				end.Op = &fsmpb.Command_PurgeQueue{PurgeQueue: &fsmpb.PurgeQueue{Name: "top"}}
			}
			for parts, entries := d.fsm.state.queues["parts"], 0; parts.Length() > 0; entries++ {
				before := parts.Length()
				d.apply(end)
				end = tick()
				if n := before - parts.Length(); n > maxDuePerEntry+limits.MaxChildren || entries > children {
					t.Fatalf("log entry %d has cancelled %d jobs, and %d are left", entries, n, parts.Length())
				}
				checkState(t, d.fsm)
			}
		})
	}
}
