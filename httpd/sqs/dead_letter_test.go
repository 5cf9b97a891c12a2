package sqs

import (
	"encoding/json/v2"
	"fmt"
	"strconv"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// redriveTo returns the attribute RedrivePolicy.
func redriveTo(queue string, receives int) string {
	return fmt.Sprintf(`"RedrivePolicy":"{\"deadLetterTargetArn\":\"a:%s\",\"maxReceiveCount\":%d}"`, queue, receives)
}

func TestLastReceiveWithoutVisibilityTimeout(t *testing.T) {
	for _, c := range [][2]string{{"", ""}, {".fifo", `"FifoQueue":"true","ContentBasedDeduplication":"true",`}} {
		m := newMachine(t)
		dead := m.create("dead"+c[0], c[1]+`"DelaySeconds":"0"`)
		q := m.create("q"+c[0], c[1]+redriveTo("dead"+c[0], 1))
		m.must("SendMessage", q+`,"MessageBody":"x","MessageGroupId":"g"}`)
		for _, step := range []struct {
			queue    string
			messages int
		}{{q, 1}, {q, 0}, {dead, 1}} {
			if got := m.receive(step.queue + `,"VisibilityTimeout":0`); len(got) != step.messages || len(got) > 0 && got[0].Body != "x" {
				t.Errorf("%s: received %v, want %d", step.queue, got, step.messages)
			}
		}
	}
}

// With SQS, the message would still be in its queue until the next receive.
func TestSlowWorkerDeletesItsDeadLetter(t *testing.T) {
	m := newMachine(t)
	dead := m.create("dead", "")
	q := m.create("q", redriveTo("dead", 1))
	m.must("SendMessage", q+`,"MessageBody":"x"}`)
	slow := m.handle(q)
	m.now += 31_000
	m.must("ChangeMessageVisibility", with(q, slow)+`,"VisibilityTimeout":30}`)
	m.has(dead, ready, "1")
	m.must("DeleteMessage", with(q, slow)+`}`)
	m.has(dead, ready, "0")
}

func TestRetentionOfDeadLetters(t *testing.T) {
	for suffix, fifo := range map[string]string{"": "", ".fifo": `"FifoQueue":"true","ContentBasedDeduplication":"true",`} {
		m := newMachine(t)
		dead := m.create("dead"+suffix, fifo+`"MessageRetentionPeriod":"60","VisibilityTimeout":"0"`)
		q := m.create("q"+suffix, fifo+redriveTo("dead"+suffix, 1))
		m.must("SendMessage", q+`,"MessageBody":"x","MessageGroupId":"g"}`)
		since, key := m.now, ""
		m.now += 40_000
		first := m.receive(q)[0]
		m.must("ChangeMessageVisibility", with(q, first.Handle)+`,"VisibilityTimeout":0}`)
		if fifo != "" {
			since, key = m.now, first.ID
		}
		m.now = since + 59_000
		got := m.receive(dead + `,"AttributeNames":["All"]`)
		if len(got) != 1 || got[0].ID != first.ID || got[0].System["SentTimestamp"] != strconv.FormatInt(since, 10) || got[0].System["MessageDeduplicationId"] != key {
			t.Errorf("dead%s has %+v, want the time %d and the key %q", suffix, got, since, key)
		}
		m.now += 2_000
		if got := m.receive(dead); len(got) > 0 {
			t.Errorf("dead%s has %+v after its retention", suffix, got)
		}
	}
}

// step does the work of the leader for the running task, and returns how SQS lists it.
func (m *machine) step() moveTask {
	m.t.Helper()
	m.now += 1_000
	task := m.fsm.RunningTasks()[0]
	numbers, total := m.fsm.FindMessages(m.t.Context(), task)
	step := &fsmpb.StepTask{Id: task.Id, After: task.Position, Numbers: numbers, Total: total, Last: true}
	if _, err := m.propose(&fsmpb.Command{Op: &fsmpb.Command_StepTask{StepTask: step}}); err != nil {
		m.t.Fatal(err)
	}
	var out listMovesOutput
	if err := json.Unmarshal(m.json("ListMessageMoveTasks", `{"SourceArn":"a:dead"}`).Body, &out); err != nil {
		m.t.Fatal(err)
	}
	return out.Results[0]
}

// withDeadLetters returns a machine in which three messages of the queue q have died.
func withDeadLetters(t *testing.T) (m *machine, q, dead string) {
	m = newMachine(t)
	dead = m.create("dead", "")
	q = m.create("q", redriveTo("dead", 1))
	for range 3 {
		m.must("SendMessage", q+`,"MessageBody":"x"}`)
		m.must("ChangeMessageVisibility", with(q, m.handle(q))+`,"VisibilityTimeout":0}`)
	}
	return m, q, dead
}

func TestMoveTaskListsOnlyWhatWasGiven(t *testing.T) {
	m, q, _ := withDeadLetters(t)
	m.create("q.fifo", `"FifoQueue":"true"`)
	m.rejects("StartMessageMoveTask", `{"SourceArn":"a:dead","DestinationArn":"a:q.fifo"}`, 400, "The source queue and destination queue must be of the same queue type.")
	m.must("StartMessageMoveTask", `{"SourceArn":"a:dead"}`)
	want := moveTask{Status: "COMPLETED", Source: "arn:aws:sqs:eu-west-1:000000000000:dead", Moved: 3, ToMove: 3, Started: m.now}
	if got := m.step(); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	m.has(q, ready, "3")
}

func TestMoveTaskFails(t *testing.T) {
	const toOther, missing = `,"DestinationArn":"a:other"`, "AWS.SimpleQueueService.NonExistentQueue"
	for _, c := range []struct {
		name, destination, reason string
		fault                     func(m *machine)
	}{
		{"destination deleted", toOther, missing, func(m *machine) { m.must("DeleteQueue", `{"QueueUrl":"other"}`) }},
		{"source deleted", "", "CouldNotDetermineMessageSource", func(m *machine) { m.must("DeleteQueue", `{"QueueUrl":"q"}`) }},
		{"destination full", toOther, "OverLimit", func(m *machine) {
			full := &fsmpb.UpdateQueue{Name: "other", MaxLength: new(uint64(1))}
			if _, err := m.Propose(t.Context(), &fsmpb.Command{Op: &fsmpb.Command_UpdateQueue{UpdateQueue: full}}); err != nil {
				t.Fatal(err)
			}
		}},
	} {
		m, _, dead := withDeadLetters(t)
		m.create("other", "")
		m.must("StartMessageMoveTask", `{"SourceArn":"a:dead","MaxNumberOfMessagesPerSecond":1`+c.destination+`}`)
		if got := m.step(); got.Status != "RUNNING" || got.PerSecond != 1 {
			t.Fatalf("%s: %+v", c.name, got)
		}
		c.fault(m)
		if got := m.step(); got.Status != "FAILED" || got.Reason != c.reason || got.Moved != 1 || got.ToMove != 3 || got.Handle != "" {
			t.Errorf("%s: %+v, want the reason %s", c.name, got, c.reason)
		}
		m.has(dead, ready, "2")
	}
}
