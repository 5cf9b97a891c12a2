package fsm

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/query"
)

// withRuns returns a queue with the schedules keyed and plain. Each has a done and a leased run.
func withRuns(tb testing.TB, laterJobs int) *driver {
	d, create := newDriver(tb, tb.TempDir()), keepingQueue("q", 86_400)
	create.GetCreateQueue().Settings.MaxFinished = 2_000_000
	create.GetCreateQueue().Settings.VisibilityTimeoutS = 43_200
	d.apply(create)
	for name, key := range map[string]string{"keyed": "cron", "plain": ""} {
		r := &fsmpb.Schedule{Name: name, Queue: "q", Message: &fsmpb.NewMessage{Content: []byte(name), Key: key}}
		d.apply(&fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: r}}})
		fire := &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: &fsmpb.FireSchedule{Name: name}}}
		d.apply(finishReceived("q", d.apply(fire, receive("q", 1))[1], ""), fire, receive("q", 1))
	}
	for range laterJobs / 100 {
		d.apply(finishReceived("q", d.apply(send("q", 100), receive("q", 100))[1], ""))
	}
	return d
}

func (d *driver) runsOf(name string, verb fsmpb.Verb, limit int) string {
	user := &fsmpb.Caller{Id: 1, Can: []*fsmpb.Right{{Verb: verb, Pattern: "q"}}}
	runs := d.fsm.ScheduleRuns(user, []string{name}, limit)[name]
	var states []fsmpb.MessageState
	for _, job := range runs.Jobs {
		states = append(states, job.State)
	}
	return fmt.Sprint(states, runs.Partial)
}

func TestRunsOfSchedules(t *testing.T) {
	const reader = fsmpb.Verb_RECEIVE
	small, large := withRuns(t, 100), withRuns(t, query.MaxRunsExamined)
	for i, c := range []struct{ got, want string }{
		{small.runsOf("keyed", reader, 5), "[LEASED DONE] false"},
		{small.runsOf("plain", reader, 5), "[LEASED DONE] false"},
		{small.runsOf("keyed", reader, 1), "[LEASED] false"},
		{large.runsOf("keyed", reader, 5), "[LEASED DONE] false"},
		{large.runsOf("plain", reader, 5), "[LEASED] true"},
		{small.runsOf("keyed", fsmpb.Verb_LOOK, 5), "[] false"},
		{small.runsOf("keyed", fsmpb.Verb_SEND, 5), "[] false"},
		{small.runsOf("missing", reader, 5), "[] false"},
	} {
		if c.got != c.want {
			t.Errorf("case %d: got %s, want %s", i, c.got, c.want)
		}
	}
}

func BenchmarkRunsAmongAMillionJobs(b *testing.B) {
	d := withRuns(b, 1_000_000)
	if kept := d.fsm.FinishedJobs(); kept < 1_000_000 {
		b.Fatalf("only %d jobs are kept", kept)
	}
	for _, name := range []string{"keyed", "plain"} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				d.runsOf(name, fsmpb.Verb_RECEIVE, 20)
			}
		})
	}
}
