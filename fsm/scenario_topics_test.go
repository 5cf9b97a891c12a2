package fsm

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// topicCommand creates a topic with a window of five minutes, shows what a queue has to do with topics, or deletes it as the
// leader does with an idle one.
func (s *scenario) topicCommand(verb, name, line string) string {
	if verb == "create-topic" {
		return s.command("create-queue topic=1 deduplication_window=300" + strings.TrimPrefix(line, verb))
	}
	if verb == "delete-idle" {
		return s.outcomeOf(deleteIdleQueue(cmp.Or(s.fsm.state.queues[name], &queue{}).Rec.GetId()))
	}
	v := s.fsm.View()
	defer v.Close()
	q := v.Queue(name)
	if q.Settings.Topic == 0 {
		return fmt.Sprintf("topics=%v blocking=%v missed=%d\n", q.Settings.Topics, q.Topics.GetBlocking(), q.Topics.GetMissed())
	}
	out := fmt.Sprintf("published=%d unheard=%d missed=%d", q.Topics.GetPublished(), q.Topics.GetUnheard(), q.Topics.GetMissed())
	for _, one := range q.Subscribers {
		switch out += " " + one.Queue; {
		case one.Blocking:
			out += "(blocking)"
		case one.Temporary:
			out += "(temporary)"
		}
	}
	return out + "\n"
}

func copyMarks(m *fsmpb.Message) string {
	if m.Topic == "" {
		return ""
	}
	return fmt.Sprintf(" topic=%s group=%q priority=%d key=%q", m.Topic, m.Group, m.Priority, m.Key)
}

// wantWithTwoCopies runs a scenario in which two small copies use up the budget of a log entry.
func wantWithTwoCopies(t *testing.T, want string) {
	t.Helper()
	s := newScenario(t)
	s.fsm.state.budget.copiesBytes = 2 * limits.MinCopyBytes
	if got := s.run(want); got != want {
		t.Error(firstDifference(got, want))
	}
}

func TestBatchStopsAtTheBudgetOfCopies(t *testing.T) {
	wantWithTwoCopies(t, `create-topic t
send t a b c
create-queue q topics=t
send t d e f g key=k
send t d e f g key=k
show q
----
ok
m1
m2
m3
ok
m4
m5
error busy.copies
error busy.copies
replayed m4
replayed m5
error busy.copies
error busy.copies
ready=2 leased=0 delayed=0 dead=0
`)
}

// A slash stands for the NUL in the key that a node gives to the rest of a batch.
func TestRestOfABatchKeepsItsRejection(t *testing.T) {
	wantWithTwoCopies(t, strings.ReplaceAll(`create-topic t
create-queue q topics=t max=1
send t a
send t c key=new/1
purge-queue q
send t c key=new/1
send t b key=other/1 probe=true
send t b key=other/1
----
ok
ok
m1
error queue_full.subscriber
ok
error queue_full.subscriber
error busy.content
m2
`, "/", "\x00"))
}

// If the duplicate succeeded first, the send before it would be out of order.
func TestNoSendOvertakesOneThatIsPutOff(t *testing.T) {
	wantWithTwoCopies(t, `create-topic t fifo=1 deduplicate_content=1
create-queue q fifo=1 topics=t
merged t s/1 1:send:a 2:send:b 3:send:c 4:send:a group=g
merged t s/1 3:send:c 4:send:a group=g
----
ok
ok
m1
m2
error busy.copies
error busy.copies
m3
duplicate of m1
`)
}

// Otherwise, it would wait until no other publisher comes first.
func TestLargeMessageNeedsNoEntryOfItsOwn(t *testing.T) {
	wantWithTwoCopies(t, `create-topic small
create-topic large
create-queue a topics=small,large
create-queue b topics=large
merged small s/1 1:send:x 2:send:y@large 3:send:z
----
ok
ok
ok
ok
m1
m2
error busy.copies
`)
}

func TestCommandsThatArePutOffLeaveNoTrace(t *testing.T) {
	s := newScenario(t)
	s.run("create-topic t\ncreate-queue q topics=t\nsend q job\nschedule nightly t report next=1s\n----")
	s.fsm.state.budget.copiesBytes = 2 * limits.MinCopyBytes
	d := &driver{tb: t, fsm: s.fsm, index: s.fsm.Applied(), now: s.now + 1_000}
	fire := func(planned int64) *fsmpb.Command {
		return &fsmpb.Command{Op: &fsmpb.Command_FireSchedule{FireSchedule: &fsmpb.FireSchedule{Name: "nightly", PlannedMs: planned}}}
	}
	finish := &fsmpb.DeleteMessage{Queue: "q", Receipts: s.named([]string{"m1"}), Send: []*fsmpb.QueuedMessage{{Queue: "t", Message: &fsmpb.NewMessage{}}}}
	planned := s.fsm.NextPlanned()
	for i, r := range d.apply(send("t", 2), fire(0), &fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: finish}}, fire(planned))[1:3] {
		if r.Error.GetCode() != errcode.TooManyCopies || r.Audit != nil {
			t.Errorf("command %d has the result %v", i+2, r)
		}
	}
	if got := s.show("q"); got != "ready=3 leased=0 delayed=0 dead=0\n" || s.fsm.NextPlanned() != planned {
		t.Errorf("the queue has %s, and the schedule is due at %d instead of %d", got, s.fsm.NextPlanned(), planned)
	}
}
