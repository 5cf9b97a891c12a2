// This program uses FastQueue as a user's program does. It is compiled with the file that has the name of a release, and with
// that release's client. Never adapt it to a later version.
//
//	program URL ADMIN-PASSWORD
package main

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"reflect"
	"runtime"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

const password = "a password of a user"

var (
	ctx    context.Context
	admin  *client.Client
	failed bool
)

func main() {
	var cancel context.CancelFunc
	ctx, cancel = context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	admin = connect(client.Config{Username: "admin", Password: os.Args[2]})
	useQueues()
	useMessages()
	useWorker()
	useLogins()
	useCluster()
	useRelease()
	if failed {
		os.Exit(1)
	}
	fmt.Println("done")
}

func useQueues() {
	want := client.Queue{Name: "small", MaxLength: 1, VisibilityTimeout: 40}
	equal(get(admin.CreateQueue(ctx, "small", client.QueueSettings{MaxLength: 1, VisibilityTimeout: 40})), want)
	_, err := admin.CreateQueue(ctx, "small", client.QueueSettings{})
	rejected(err, client.CodeQueueExists)
	get(admin.Send(ctx, "small", client.Message{Body: "fits"}))
	_, err = admin.Send(ctx, "small", client.Message{Body: "does not fit"})
	rejected(err, client.CodeQueueFull)
	equal(client.OutcomeOf(err), client.NotApplied)
	want.MaxLength, want.MessageCount = 5, 1
	equal(get(admin.UpdateQueue(ctx, "small", client.QueueUpdate{MaxLength: &want.MaxLength})), want)
	equal(get(admin.Queues(ctx)), []client.Queue{want})
	equal(get(admin.PurgeQueue(ctx, "small")).MessageCount, 0)
	check(admin.DeleteQueue(ctx, "small"))
	_, err = admin.Queue(ctx, "small")
	rejected(err, client.CodeQueueNotFound)
}

func useMessages() {
	get(admin.CreateQueue(ctx, "jobs", client.QueueSettings{}))
	first := client.Message{Body: "first", Attributes: map[string]client.Attribute{
		"kind": client.StringAttribute("mail"), "price": {DataType: "Number", StringValue: "12.5"}, "image": {DataType: "Binary", BinaryValue: []byte{0, 1}},
	}}
	equal(get(admin.Send(ctx, "jobs", first, client.IdempotencyKey("once"))), get(admin.Send(ctx, "jobs", first, client.IdempotencyKey("once"))))
	_, err := admin.Send(ctx, "jobs", client.Message{Body: "another"}, client.IdempotencyKey("once"))
	rejected(err, client.CodeKeyReused)
	sent := get(admin.SendBatch(ctx, "jobs", []client.Message{{Body: "second"}, {Body: "third"}, {Body: "later", Delay: 10 * time.Minute}}))

	d := get(admin.Receive(ctx, "jobs", client.ReceiveOptions{Wait: time.Second, SystemAttributes: true}))[0]
	equal(client.Message{Body: d.Body, Attributes: d.Attributes}, first)
	equal(d.ReceiveCount(), 1)
	equal(d.Sent().IsZero() || d.FirstReceived().IsZero(), false)
	q := get(admin.Queue(ctx, "jobs"))
	equal([]int64{q.MessageCount, q.Ready, q.Leased, q.Delayed}, []int64{4, 2, 1, 1})

	check(admin.ChangeVisibility(ctx, "jobs", d.ReceiptHandle, 0))
	again := get(admin.Receive(ctx, "jobs", client.ReceiveOptions{}))[0]
	equal(again.MessageID, d.MessageID)
	rejected(admin.Delete(ctx, "jobs", d.ReceiptHandle), client.CodeReceiptSuperseded)
	rest, deleted, err := admin.DeleteAndReceive(ctx, "jobs", []string{again.ReceiptHandle}, client.ReceiveOptions{Max: 10})
	check(err)
	check(deleted[0].Err)
	equal([]string{rest[0].MessageID, rest[1].MessageID}, []string{sent[0].MessageID, sent[1].MessageID})
	check(admin.Delete(ctx, "jobs", rest[0].ReceiptHandle))
	deleted = get(admin.DeleteBatch(ctx, "jobs", []string{rest[0].ReceiptHandle, rest[1].ReceiptHandle}))
	rejected(deleted[0].Err, client.CodeMessageNotFound)
	check(deleted[1].Err)
}

func useWorker() {
	get(admin.CreateQueue(ctx, "work", client.QueueSettings{}))
	get(admin.SendBatch(ctx, "work", []client.Message{{Body: "a"}, {Body: "b"}}))
	var bodies []string
	check(admin.Work(ctx, "work", client.WorkerOptions{Limit: 2, OnError: check}, func(_ context.Context, d client.Delivery) error {
		bodies = append(bodies, d.Body)
		return nil
	}))
	equal(bodies, []string{"a", "b"})
	equal(get(admin.Queue(ctx, "work")).MessageCount, 0)
}

func useLogins() {
	check(connect(client.Config{}).Register(ctx, "ada", "the first password"))
	check(admin.ResetPassword(ctx, "ada", "the second password"))
	check(admin.ChangePassword(ctx, "ada", "the second password", password))
	ada := connect(client.Config{Username: "ada", Password: password})
	renewed := get(ada.Renew(ctx, get(ada.Token(ctx))))
	get(ada.Queue(ctx, "jobs"))
	check(ada.Logout(ctx))
	_, err := connect(client.Config{Token: renewed}).Queues(ctx)
	rejected(err, client.CodeUnauthenticated)
	check(admin.DeleteUser(ctx, "ada", password))
	rejected(connect(client.Config{Username: "ada", Password: password}).Login(ctx), client.CodeInvalidCredentials)
}

func useCluster() {
	c := get(admin.Cluster(ctx))
	m := c.Members[0]
	equal([]string{c.Node, c.Leader}, []string{m.Name, m.Name})
	equal(m.Voter && m.Leader && m.Up && m.AppliedIndex > 0 && m.DiskFree > 0 && c.Term > 0, true)
	rejected(admin.RemoveMember(ctx, "unknown"), client.CodeMemberNotFound)
}

func connect(c client.Config) *client.Client {
	c.URLs = []string{os.Args[1]}
	return get(client.New(c))
}

// fail reports a failure with the line that called its caller.
func fail(format string, args ...any) {
	_, file, line, _ := runtime.Caller(2)
	fmt.Fprintf(os.Stderr, "%s:%d: %s\n", file, line, fmt.Sprintf(format, args...))
	failed = true
}

func check(err error) {
	if err != nil {
		fail("%v", err)
	}
}

func get[T any](value T, err error) T {
	if err != nil {
		fail("%v", err)
	}
	return value
}

func all[T any](items iter.Seq2[T, error]) (list []T) {
	for item, err := range items {
		if err != nil {
			fail("%v", err)
		}
		list = append(list, item)
	}
	return list
}

func equal[T any](got, want T) {
	if !reflect.DeepEqual(got, want) {
		fail("got %+v, want %+v", got, want)
	}
}

func rejected(err error, code string) {
	if e, ok := errors.AsType[*client.Error](err); !ok || e.Code != code {
		fail("got %v, want the code %s", err, code)
	}
}
