package fsm

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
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
	for i := range MaxSteps + 1 {
		commands = append(commands, signalJob("q", &fsmpb.Receipt{Number: r.Number}, "s", ""))
		commands = append(commands, saveStep("q", r, &fsmpb.Step{Name: fmt.Sprint(i)}))
	}
	var got []string
	for _, result := range d.apply(commands...)[2*MaxSteps-2:] {
		got = append(got, result.Error.GetCode()+only(result.GetChangeVisibility().GetErrors()).GetCode())
	}
	if want := []string{"", "", CodeTooManySignals, CodeTooManySteps}; !slices.Equal(got, want) {
		t.Errorf("the last signals and steps get %q, want %q", got, want)
	}
	checkState(t, d.fsm)
}

func TestSignalsCountAsWorkOfTheRetention(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	const jobs = 15
	create := createQueue("q")
	create.GetCreateQueue().Settings.RetentionS = 60
	first := d.apply(create, send("q", jobs))[1].GetSend().First
	for i := range uint64(jobs) {
		d.apply(slices.Repeat([]*fsmpb.Command{signalJob("q", &fsmpb.Receipt{Number: first + i}, "s", "")}, MaxSteps)...)
	}
	d.now += 60_000
	for _, want := range []int64{jobs - maxDuePerEntry*entriesPerTimer/MaxSteps, 0} {
		d.apply()
		if left, _ := d.fsm.ReadyMessages("q"); left < want || want == 0 && left > 0 {
			t.Errorf("%d jobs are left, want %d", left, want)
		}
	}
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
