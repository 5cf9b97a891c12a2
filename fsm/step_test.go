package fsm

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func signalJob(queue string, job *fsmpb.Receipt, name, value string) *fsmpb.Command {
	c := &fsmpb.SignalMessage{Queue: queue, Job: job, Name: name, Value: value}
	return &fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: c}}
}

func saveStep(queue string, r *fsmpb.Receipt, step *fsmpb.Step) *fsmpb.Command {
	change := &fsmpb.VisibilityChange{Receipt: r, VisibilityTimeoutS: 3, Renewal: true, Step: step}
	c := &fsmpb.ChangeVisibility{Queue: queue, Changes: []*fsmpb.VisibilityChange{change}}
	return &fsmpb.Command{Op: &fsmpb.Command_ChangeVisibility{ChangeVisibility: c}}
}

func returnJobs(queue string, all ...*fsmpb.MessageReturn) *fsmpb.Command {
	return &fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: queue, Returns: all}}}
}

func TestStepsAndSignalsHaveLimitsOfTheirOwn(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	r := receiptsOf(d.apply(createQueue("q"), send("q", 1), receive("q", 1))[2].GetReceive())[0]
	var commands []*fsmpb.Command
	for i := range limits.MaxSteps + 1 {
		commands = append(commands, signalJob("q", &fsmpb.Receipt{Number: r.Number}, "s", ""))
		commands = append(commands, saveStep("q", r, &fsmpb.Step{Name: fmt.Sprint(i)}))
	}
	var got []string
	for _, result := range d.apply(commands...)[2*limits.MaxSteps-2:] {
		got = append(got, result.Error.GetCode()+only(result.GetChangeVisibility().GetErrors()).GetCode())
	}
	if want := []string{"", "", errcode.TooManySignals, errcode.TooManySteps}; !slices.Equal(got, want) {
		t.Errorf("the last signals and steps get %q, want %q", got, want)
	}
	checkState(t, d.fsm)
}

const longJobs = 13

// leaseLongJobs creates the queue q with leased jobs, each of which then gets as many signals as it can have.
func leaseLongJobs(d *driver, create *fsmpb.Command) (received *fsmpb.Result) {
	received = d.apply(create, send("q", longJobs), receive("q", longJobs))[2]
	for _, r := range receiptsOf(received.GetReceive()) {
		d.apply(slices.Repeat([]*fsmpb.Command{signalJob("q", &fsmpb.Receipt{Number: r.Number}, "s", "")}, limits.MaxSteps)...)
	}
	return received
}

func TestAnEntryDeletesALimitedNumberOfSteps(t *testing.T) {
	for _, end := range []string{"delete", "retention", "trim", "purge"} {
		t.Run(end, func(t *testing.T) {
			d := newDriver(t, t.TempDir())
			defer d.close()
			create := createQueue("q")
			settings := create.GetCreateQueue().Settings
			if settings.RetentionS = 60; end == "trim" {
				settings.KeepFinishedS, settings.MaxFinished = 30, 1
			}
			commands := []*fsmpb.Command{deleteReceived("q", leaseLongJobs(d, create))}
			switch end {
			case "retention":
				d.now, commands = d.now+60_000, nil
			case "purge": // it needs no limit, and the timers of the deletes find nothing
				d.apply(append(commands, deleteQueue("q"))...)
				checkState(t, d.fsm)
				commands = nil
			}
			left := func() int {
				v := d.fsm.View()
				defer v.Close()
				table := store.StepKey(0, 0, 0)[0]
				return int(v.Count([]byte{table}, []byte{table + 1}))
			}
			for range 4 {
				before := left()
				d.apply(commands...)
				if n := before - left(); n > maxDuePerEntry*entriesPerTimer {
					t.Errorf("one log entry has deleted %d entries of jobs", n)
				}
				checkState(t, d.fsm)
				d.now, commands = d.now+20_000, nil
			}
			if n := left(); n > 0 {
				t.Errorf("%d entries of jobs are left", n)
			}
		})
	}
}

func TestAnEntryReadsALimitedNumberOfSteps(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	receipts := receiptsOf(leaseLongJobs(d, createQueue("q")).GetReceive())
	returnAll := func(what string, r *fsmpb.MessageReturn, byID bool) {
		var left []*fsmpb.MessageReturn
		for _, receipt := range receipts {
			one := proto.CloneOf(r)
			if one.Receipt = receipt; byID {
				one.Receipt = &fsmpb.Receipt{Number: receipt.Number}
			}
			left = append(left, one)
		}
		for len(left) > 0 {
			results := d.apply(returnJobs("q", left...))[0].GetReturn().Messages
			n := len(slices.DeleteFunc(results, func(m *fsmpb.ReturnedMessage) bool { return m.Error.GetCode() == errcode.TooManyMoves }))
			if n == 0 || n > maxMovedBytes/(limits.MaxSteps*limits.StepOverhead) || results[0].Error != nil {
				t.Fatalf("one log entry has read the entries of %d jobs for %s: %v", n, what, results[0])
			}
			left = left[n:]
		}
	}
	receiveAll := func() {
		for receipts = nil; len(receipts) < longJobs; {
			receipts = append(receipts, receiptsOf(d.apply(receive("q", longJobs))[0].GetReceive())...)
		}
	}
	returnAll("a wait", &fsmpb.MessageReturn{Wait: &fsmpb.Wait{Kind: signalEntry, Name: "other"}, DelayS: new(uint32)}, false)
	receiveAll()
	returnAll("a death", &fsmpb.MessageReturn{Dead: true, FailedStep: "other"}, false)
	returnAll("a retry", &fsmpb.MessageReturn{}, true)
	checkState(t, d.fsm)
}

func TestRewindOfWaits(t *testing.T) {
	s := newScenario(t)
	right := s.now
	s.run(`create-queue q
tick 8760h
send q sleeps waits
receive q max=2
save q r1 charge
sleep q r1 pause delay=20s
wait-for q r2 approval
return q m1 delay=20s
----`)
	s.fsm.Rewind(right, nil)
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied()}
	for _, step := range []struct{ seconds, ready int64 }{{18, 0}, {22, 1}, {1_000_000, 1}} {
		d.now = right + step.seconds*1_000
		d.apply()
		if ready, _ := s.fsm.ReadyMessages("q"); ready != step.ready {
			t.Errorf("after %d s, %d jobs are ready, want %d", step.seconds, ready, step.ready)
		}
		checkState(t, s.fsm)
	}
	peek := &fsmpb.PeekMessages{Queue: "q", Number: s.numberOf("m1")}
	steps := d.query(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}).GetPeek().Messages[0].Steps
	if len(steps) != 2 || steps[0].AtMs != right || steps[1].BeganMs != right {
		t.Errorf("after a rewind to %d, the entries are %v", right, steps)
	}
}
