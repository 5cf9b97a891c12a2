package main

import (
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// fieldsOfMessage lacks ReadyAt, which takes the place of Delay and has its own tests.
var fieldsOfMessage = slices.DeleteFunc(reflect.VisibleFields(reflect.TypeFor[client.Message]()), func(f reflect.StructField) bool { return f.Name == "ReadyAt" })

// message returns a message without an empty field. Messages with different numbers differ in every field.
func (f fieldTest) message(number int) (m client.Message) {
	for _, field := range fieldsOfMessage {
		text := field.Name + "-" + strconv.Itoa(number)
		switch to := reflect.ValueOf(&m).Elem().FieldByIndex(field.Index).Addr().Interface().(type) {
		case *string:
			*to = text
		case *client.IfExists:
			*to = []client.IfExists{client.IfExistsReplace, client.IfExistsUpdate}[number%2]
		case *int:
			*to = number
		case *time.Duration:
			*to = time.Duration(number) * time.Hour
		case *map[string]client.Attribute:
			*to = map[string]client.Attribute{"name": client.StringAttribute(text)}
		default:
			f.Fatalf("this test needs a value for client.Message.%s", field.Name)
		}
	}
	return m
}

// withoutSet returns a message for a schedule or a set, which cannot be a member of a set.
func (f fieldTest) withoutSet(number int) client.Message {
	m := f.message(number)
	m.Set = ""
	return m
}

// changed returns m with one field of another message.
func changed(m client.Message, field reflect.StructField, other client.Message) client.Message {
	reflect.ValueOf(&m).Elem().FieldByIndex(field.Index).Set(reflect.ValueOf(other).FieldByIndex(field.Index))
	return m
}

// flagsOfMessage returns the flags that set fields as in m. A flag has the name of its field.
func flagsOfMessage(m client.Message, fields ...reflect.StructField) (flags []string) {
	for _, field := range fields {
		value := reflect.ValueOf(m).FieldByIndex(field.Index)
		if field.Name == "Attributes" {
			flags = append(flags, "--attribute=name="+m.Attributes["name"].StringValue)
		} else if !value.IsZero() {
			flags = append(flags, fmt.Sprintf("--%s=%v", dashed(field.Name), value))
		}
	}
	return flags
}

// dashed turns TimeToLive into time-to-live.
func dashed(name string) string {
	var b strings.Builder
	for i, c := range name {
		if i > 0 && c <= 'Z' && name[i-1] > 'Z' {
			b.WriteByte('-')
		}
		b.WriteRune(c)
	}
	return strings.ToLower(b.String())
}

// runWithOwnQueues runs subtests on one node. Each has a queue with its name.
func runWithOwnQueues(t *testing.T, tests map[string]func(fieldTest)) {
	n := startFieldNode(t)
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			f := fieldTest{t, n, name}
			f.createQueue()
			test(f)
		})
	}
}

func (f fieldTest) createQueue() {
	f.done(f.api.CreateQueue(f.Context(), f.name, client.QueueSettings{DeduplicationWindow: -1}))
}

// wantMessage compares a message with the fields or methods of the same names in got.
func (f fieldTest) wantMessage(got any, want client.Message) {
	f.Helper()
	for _, field := range fieldsOfMessage {
		value := reflect.ValueOf(got).Elem().FieldByName(field.Name)
		if method := reflect.ValueOf(got).MethodByName(field.Name); method.IsValid() {
			value = method.Call(nil)[0]
		}
		wanted := reflect.ValueOf(want).FieldByIndex(field.Index)
		switch {
		case !value.IsValid() && wanted.IsZero():
		case !value.IsValid() && field.Name == "IfExists": // it acts at the send, so only schedules store it
		case !value.IsValid():
			f.Errorf("%T has no %s", got, field.Name)
		case !reflect.DeepEqual(value.Interface(), wanted.Interface()):
			f.Errorf("%s is %v, want %v", field.Name, value, wanted)
		}
	}
}

// peekedMessage has the fields of a message that a peek shows in another form.
type peekedMessage struct {
	client.Peeked
	Delay, Keep time.Duration
}

// wantQueued checks the only message of the queue, and deletes it.
func (f fieldTest) wantQueued(want client.Message) {
	f.Helper()
	all, err := cli.Collect(f.api.Peek(f.Context(), f.name, client.Filter{}))
	if err != nil || len(all) != 1 {
		f.Fatalf("the queue has %+v, %v; want one message", all, err)
	}
	got := peekedMessage{Peeked: all[0], Keep: time.Duration(all[0].KeepSeconds) * time.Second}
	if got.Until != nil {
		got.Delay = got.Until.Sub(got.Sent)
	}
	f.wantMessage(&got, want)
	f.done(f.api.PurgeQueue(f.Context(), f.name))
}

// wantScheduled checks what the schedule shows and what it sends.
func (f fieldTest) wantScheduled(want client.Message) {
	f.Helper()
	s, err := f.api.Schedule(f.Context(), f.name)
	f.check(err)
	f.wantMessage(&s.Message, want)
	f.done(f.api.RunSchedule(f.Context(), f.name))
	want.Delay = max(0, want.Delay)
	f.wantQueued(want)
}

const rarely = "0 0 29 2 *"

func (f fieldTest) createSchedule(m client.Message) {
	f.createQueue()
	f.done(f.api.CreateSchedule(f.Context(), f.name, client.ScheduleSettings{Cron: rarely, Queue: f.name, Message: m}))
}

// storedMessage uses a schedule, because it stores a message just as a command has it.
func (f fieldTest) storedMessage() {
	sent := f.withoutSet(1)
	sent.IfExists = client.IfExistsOnce // also sets needs_level_4
	f.createSchedule(sent)
	result := f.stored(&fsmpb.Query{Op: &fsmpb.Query_ListSchedules{ListSchedules: &fsmpb.ListSchedules{Name: f.name, Limit: 1}}})
	m := result.GetSchedules().GetSchedules()[0].GetMessage()
	f.wantFilled(m, "set", "omitted", "continues", "overflow_own_queue") // only probes omit a content, and a schedule continues no job
	var content fsmpb.Content
	f.check(proto.Unmarshal(m.GetContent(), &content))
	f.wantFilled(&content, "compensates", "planned") // only a rollback and a schedule that fires set these
}

func (f fieldTest) send() {
	f.createQueue()
	f.done(f.api.Send(f.Context(), f.name, f.message(1)))
	f.wantQueued(f.message(1))
}

func (f fieldTest) batch() {
	f.createQueue()
	f.done(f.api.SendBatch(f.Context(), f.name, []client.Message{f.message(1)}))
	f.wantQueued(f.message(1))
}

func (f fieldTest) receiveOne(m client.Message) *client.Delivery {
	f.done(f.api.Send(f.Context(), f.name, m))
	all, err := f.api.Receive(f.Context(), f.name, client.ReceiveOptions{SystemAttributes: true})
	if err != nil || len(all) != 1 {
		f.Fatalf("received %+v, %v; want one message", all, err)
	}
	return &all[0]
}

// receivedMessage has the fields of a message that a receive shows in another form.
type receivedMessage struct {
	*client.Delivery
	Keep time.Duration
}

func (f fieldTest) receive() {
	f.createQueue()
	m := f.message(1)
	m.Delay = 0
	got := receivedMessage{Delivery: f.receiveOne(m)}
	got.Keep, _ = time.ParseDuration(got.SystemAttributes["KeepSeconds"] + "s")
	f.wantMessage(&got, m)
}

// idempotency changes one field at a time. If requestHash in httpd/internal/wire lacks it, the node takes the request for a retry.
func (f fieldTest) idempotency() {
	f.createQueue()
	key := client.IdempotencyKey("one")
	f.done(f.api.Send(f.Context(), f.name, f.message(1), key))
	f.done(f.api.Send(f.Context(), f.name, f.message(1), key))
	for _, field := range fieldsOfMessage {
		if _, err := f.api.Send(f.Context(), f.name, changed(f.message(1), field, f.message(2)), key); !cli.HasCode(err, client.CodeKeyReused) {
			f.Errorf("the same idempotency key with another %s: error %v, want %s", field.Name, err, client.CodeKeyReused)
		}
	}
	f.wantQueued(f.message(1))
}

func (f fieldTest) followUp() {
	f.createQueue()
	first := f.receiveOne(client.Message{Body: "first"})
	f.check(f.api.Delete(f.Context(), f.name, first.ReceiptHandle, client.FollowUp{Queue: f.name, Message: f.message(1)}))
	f.wantQueued(f.message(1))
}

func (f fieldTest) schedule() {
	f.createSchedule(f.withoutSet(1))
	f.wantScheduled(f.withoutSet(1))
	m := f.withoutSet(2)
	m.Delay = -1 // none, unlike 0
	f.done(f.api.UpdateSchedule(f.Context(), f.name, client.ScheduleUpdate{Message: &m}))
	f.wantScheduled(m)
}

func (f fieldTest) sendCommand() {
	f.createQueue()
	send := func(m client.Message, args ...string) {
		flags := m
		flags.Body = ""
		f.command(m.Body, append(args, flagsOfMessage(flags, fieldsOfMessage...)...)...)
		f.wantQueued(m)
	}
	send(f.message(1), "send", f.name)
	line := f.message(2)
	line.Key, line.IfExists = "", "" // does not work with --lines
	send(line, "send", f.name, "--lines")
}

// setCommand follows the message of a set, which gets the counts as another attribute.
func (f fieldTest) setCommand() {
	f.createQueue()
	m := f.withoutSet(1)
	m.Key, m.IfExists = "", ""
	flags := m
	flags.Body = ""
	f.command("", append([]string{"set", "create", f.name, m.Body, "--queue", f.name}, flagsOfMessage(flags, fieldsOfMessage...)...)...)
	f.command("", "set", "seal", f.name)
	f.command("", "set", "wait", f.name)
	m.Attributes[client.SetAttribute] = client.StringAttribute(`{"name":"set-command","total":0,"done":0,"dead":0,"cancelled":0,"expired":0}`)
	f.wantQueued(m)
}

// scheduleCommand changes one field at a time. The others must stay.
func (f fieldTest) scheduleCommand() {
	f.createQueue()
	m := f.withoutSet(1)
	f.command("", append([]string{"schedule", "create", f.name, "--cron", rarely, "--queue", f.name}, flagsOfMessage(m, fieldsOfMessage...)...)...)
	f.wantScheduled(m)
	for _, field := range fieldsOfMessage {
		if field.Name == "Set" {
			continue
		}
		m = changed(m, field, f.message(2))
		f.command("", append([]string{"schedule", "update", f.name}, flagsOfMessage(m, field)...)...)
		f.wantScheduled(m)
	}
}

// applySchedule changes one field at a time, so that apply must notice each.
func (f fieldTest) applySchedule() {
	f.createQueue()
	m := f.withoutSet(1)
	for _, field := range fieldsOfMessage {
		m = changed(m, field, f.withoutSet(2))
		f.apply(map[string][]any{"schedules": {map[string]any{"name": f.name, "queue": f.name, "cron": rarely, "message": m}}})
		f.wantScheduled(m)
	}
}
