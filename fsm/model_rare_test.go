package fsm

import (
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// These tests compare a replica with the model in cases that random commands reach about once in a million entries.

// compareScript runs commands of the administrator, each in its own entry. One entry can move one job.
func compareScript(t *testing.T, script func(t *rapid.T, c *comparison, say func(*fsmpb.Command) *fsmpb.Result)) {
	fewerChecks(t, 1)
	rapid.Check(t, func(t *rapid.T) {
		b := drawBudgets(t)
		b.moved, b.copiesBytes, b.receiveBytes = 1, limits.MaxCopiesBytes, limits.MaxReceiveBytes
		b.steps, b.signalsBytes, b.IndexedKeys = limits.MaxSteps, limits.MaxSignalsBytes, limits.MaxIndexedKeys
		c := newComparisonAt(t, 1, b, MaxLevel)
		script(t, c, func(command *fsmpb.Command) *fsmpb.Result {
			command.Principal = c.speaker.users[0]
			c.add(c.speaker.now, []*fsmpb.Command{command})
			c.handEach(t, c.replicas[0])
			return c.want[len(c.want)-1][0]
		})
		c.settle(t, 0)
	})
}

func messageWithKey(key string, how fsmpb.IfExists) *fsmpb.NewMessage {
	return &fsmpb.NewMessage{Content: encode(&fsmpb.Content{Body: key}), Key: key, IfExists: how, NeedsLevel_4: true}
}

func sendWithKey(queue, key string, how fsmpb.IfExists) *fsmpb.Command {
	command := send(queue, 1)
	command.GetSendMessage().Messages[0] = messageWithKey(key, how)
	return command
}

// A delete without UnreadSignals kills its job even if the entry can move no more, because the budget for copies pays for the notice.
func TestDeleteKillsJobBeyondBudgetForMoves(t *testing.T) {
	compareScript(t, func(t *rapid.T, c *comparison, say func(*fsmpb.Command) *fsmpb.Result) {
		create := createQueue("q")
		create.GetCreateQueue().Settings.OnDead, create.GetCreateQueue().Settings.MaxAttempts = "notices", 1
		say(createQueue("notices"))
		say(create)
		for _, key := range []string{"a", "a", "b", "b", "c"} {
			say(sendWithKey("q", key, sendAsSignal))
		}
		received, short := say(receive("q", 2)), receive("q", 1)
		short.GetReceiveMessage().VisibilityTimeoutS = new(uint32(1))
		say(short)
		say(deleteReceived("q", received))

		c.speaker.now += 1_000 // the short lease expires, and uses up the budget of the next entry
		again := &fsmpb.MessageReturn{Receipt: receiptsOf(received.GetReceive())[1], Dead: true}
		say(mergedAlone("q", &fsmpb.Operation{Return: again}))
		if dead, notices := c.model.queues["q"].count("dead"), c.model.queues["notices"].count("ready"); dead != 3 || notices != 3 {
			t.Fatalf("%d jobs are dead, with %d notices, want 3 and 3", dead, notices)
		}
	})
}

// A job has moved, and sends its key with once to the queue that has its note. That needs room, although it is a duplicate in the end.
func TestMovedJobSendsItsKeyBackWithOnce(t *testing.T) {
	compareScript(t, func(t *rapid.T, _ *comparison, say func(*fsmpb.Command) *fsmpb.Result) {
		create := keepingQueue("old", 60)
		create.GetCreateQueue().Settings.MaxLength = 1
		say(create)
		say(createQueue("new"))
		say(sendWithKey("old", "k", sendOnce))
		move := &fsmpb.ReturnMessage{Queue: "old", Returns: []*fsmpb.MessageReturn{{Receipt: &fsmpb.Receipt{Number: 1}, Queue: "new"}}}
		say(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: move}})
		say(sendWithKey("old", "other", sendOnce))

		finish := deleteReceived("new", say(receive("new", 1)))
		finish.GetDeleteMessage().Send = []*fsmpb.QueuedMessage{{Queue: "old", Message: messageWithKey("k", sendOnce)}}
		if result := say(finish); result.Error.GetCode() != errcode.QueueFull {
			t.Fatalf("with a full queue, the result is %v", result)
		}
		say(deleteReceived("old", say(receive("old", 1))))
		if result := say(finish); only(only(result.GetDelete().GetSent()).GetExceptions()).GetDuplicate() != 1 {
			t.Fatalf("with room, the result is %v", result)
		}
	})
}

// Older replicas store the result of any cancel, so a job with unread sends must keep it, too.
func TestCancelOfAJobWithSendsKeepsItsResult(t *testing.T) {
	compareScript(t, func(_ *rapid.T, _ *comparison, say func(*fsmpb.Command) *fsmpb.Result) {
		say(keepingQueue("q", 60))
		say(sendWithKey("q", "k", sendAsSignal))
		say(sendWithKey("q", "k", sendAsSignal))
		cancel := cancelJob("q", 1)
		cancel.GetDeleteMessage().Results = []string{"withdrawn"}
		say(cancel)
	})
}

// A job finishes with three follow-up jobs that have its own deduplication key, and the last one waits to replace the first.
// The first one gets the job's unread payload. The last one gets the unread signal "y".
func TestSuccessorWaitsToReplaceItsSibling(t *testing.T) {
	compareScript(t, func(t *rapid.T, c *comparison, say func(*fsmpb.Command) *fsmpb.Result) {
		create := createQueue("q")
		create.GetCreateQueue().Settings.Workflow = 1
		say(create)
		say(sendWithKey("q", "k", sendAsSignal))
		finish := deleteReceived("q", say(receive("q", 1)))
		say(sendWithKey("q", "k", sendAsSignal))
		say(&fsmpb.Command{Op: &fsmpb.Command_SignalMessage{SignalMessage: &fsmpb.SignalMessage{Queue: "q", Job: &fsmpb.Receipt{Number: 1}, Name: "y"}}})

		for _, how := range []fsmpb.IfExists{sendAsSignal, sendAsSignal, fsmpb.IfExists_UPDATE} {
			next := &fsmpb.QueuedMessage{Queue: "q", Message: messageWithKey("k", how)}
			finish.GetDeleteMessage().Send = append(finish.GetDeleteMessage().Send, next)
		}
		warnings := say(finish).GetDelete().GetWarnings()
		if entries := c.model.queues["q"].find(c.model.sent).entries; len(warnings) > 0 || only(entries).GetName() != "y" {
			t.Fatalf("the successor has %v, and the warnings are %v", entries, warnings)
		}
	})
}

// A stop with neither an ID nor a key is invalid, and leaves no audit record.
func TestStopWithoutAJobIsNotAudited(t *testing.T) {
	compareScript(t, func(t *rapid.T, _ *comparison, say func(*fsmpb.Command) *fsmpb.Result) {
		say(createQueue("q"))
		if result := say(stopByID("q", 0)); result.Error.GetCode() != errcode.Invalid {
			t.Fatalf("the result is %v", result)
		}
	})
}

// A return that is invalid does not take back the attempt of a pushed FIFO job whose lease has expired.
func TestInvalidReturnAfterExpiredLease(t *testing.T) {
	compareScript(t, func(t *rapid.T, c *comparison, say func(*fsmpb.Command) *fsmpb.Result) {
		create, job, push := createQueue("q"), sendWithKey("q", "k", jobstate.ByWindow), receive("q", 1)
		create.GetCreateQueue().Settings.Fifo, job.GetSendMessage().Messages[0].Group = 1, "g"
		push.GetReceiveMessage().Pushed, push.GetReceiveMessage().VisibilityTimeoutS = true, new(uint32(1))
		say(create)
		say(job)
		receipt := only(receiptsOf(say(push).GetReceive()))

		c.speaker.now += 1_000
		say(returnJobs("q", &fsmpb.MessageReturn{Receipt: receipt, Rerun: true}))
		say(returnJobs("q", &fsmpb.MessageReturn{Receipt: receipt, Redo: []string{"a"}}))
		if d := only(say(push).GetReceive().GetDeliveries()); d.GetCount() != 2 {
			t.Fatalf("the delivery is %v, want the second attempt", d)
		}
	})
}
