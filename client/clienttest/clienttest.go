// Package clienttest runs a job without a node (Run), or starts a real FastQueue node for a test:
//
//	node := clienttest.Start(t, "emails")
//	node.Work(t, "emails", client.WorkerOptions{}, sendEmail)
//	sent, err := node.Client.Send(t.Context(), "emails", client.Message{Body: "ada@example.com"})
//	job := node.Wait(t, "emails", sent.MessageID)
//
// The node is the program fastqueue from the PATH. If there is none, Start builds the version that the go.mod of the test requires, and
// keeps it in the user's cache directory. The first build downloads the modules of the server, but does not change go.mod or go.sum.
package clienttest

import (
	"cmp"
	"context"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// timeout limits the start of a node, and a wait for a job.
const timeout = time.Minute

// Node is a cluster of one node that listens on 127.0.0.1.
type Node struct {
	URL    string         // for Config.URLs, or FASTQUEUE_URL of another process
	APIKey string         // has the right "manage *"
	Client *client.Client // uses APIKey. Replace it to give Work and Wait other settings
}

// Start starts a node in a temporary directory, and removes both when the test ends. If the test has failed, it shows the warnings and
// errors of the node.
//
// It also creates queues that suit tests: a job has one attempt, and is kept for an hour after its end. Use Client.CreateQueue for other settings.
func Start(t testing.TB, queues ...string) *Node {
	t.Helper()
	return StartWith(t, Options{}, queues...)
}

// Options are the options of StartWith.
type Options struct {
	// Postgres is the URL of your test database. The node then relays the rows of its outbox,
	// including stops and cancels.
	Postgres    string
	OutboxTable string // default: fastqueue_outbox
}

func (o Options) flags() (flags []string) {
	if o.Postgres != "" {
		flags = append(flags, "--postgres", o.Postgres)
	}
	if o.OutboxTable != "" {
		flags = append(flags, "--outbox-table", o.OutboxTable)
	}
	return flags
}

// StartWith is Start with options.
func StartWith(t testing.TB, o Options, queues ...string) *Node {
	t.Helper()
	path, err := program()
	if err != nil {
		t.Fatalf("clienttest: %v", err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	n, err := serve(ctx, t, path, o.flags()...)
	if err != nil {
		t.Fatalf("clienttest: start %s: %v", path, err)
	}
	c, err := client.New(client.Config{URLs: []string{n.URL}, APIKey: n.APIKey, RetryTimeout: 10 * time.Second})
	if err != nil {
		t.Fatalf("clienttest: %v", err)
	}
	t.Cleanup(c.Close)
	n.Client = c
	for _, queue := range queues {
		if _, err := c.CreateQueue(ctx, queue, client.QueueSettings{MaxAttempts: 1, KeepFinished: 3600}); err != nil {
			t.Fatalf("clienttest: create queue %q: %v", queue, err)
		}
	}
	return n
}

// NewAPIKey returns an API key that has only the given permissions, such as "send shop.*".
func (n *Node) NewAPIKey(t testing.TB, can ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	key, err := createKey(ctx, n.URL, adminPassword, append([]string{}, can...)...) // nil means all
	if err != nil {
		t.Fatalf("clienttest: create an API key: %v", err)
	}
	return key
}

// Work runs Client.Work in the background until the test ends, and fails the test if that returns an error. By default, failed jobs
// are logged, and jobs that still run at the end have a DrainTime of one second.
func (n *Node) Work(t testing.TB, queue string, o client.WorkerOptions, job func(context.Context, client.Delivery) error) {
	if o.OnError == nil {
		o.OnError = func(err error) { t.Logf("worker of %s: %v", queue, err) }
	}
	o.DrainTime = cmp.Or(o.DrainTime, time.Second)
	c, ended := n.Client, make(chan struct{})
	forget := n.expectWorker(queue)
	if o.UntilEmpty { // it can end at any moment
		forget()
	}
	go func() {
		defer close(ended)
		defer forget()
		if err := c.Work(t.Context(), queue, o, job); err != nil {
			t.Errorf("clienttest: worker of %s: %v", queue, err)
		}
	}()
	t.Cleanup(func() { <-ended })
}

// Wait returns a job when it is done, cancelled, expired or dead. Peeked.Err tells these apart. The job must be kept, as in the
// queues of Start. The test fails if the job has not ended after a minute.
func (n *Node) Wait(t testing.TB, queue, messageID string) client.Peeked {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), timeout)
	defer cancel()
	job, err := n.Client.Wait(ctx, queue, client.ByID(messageID), client.WaitOptions{})
	switch {
	case err == nil:
	case ctx.Err() != nil:
		t.Fatalf("clienttest: job %s of %s is still %s after %s", messageID, queue, job.State, timeout)
	default:
		t.Fatalf("clienttest: wait for job %s of %s, which needs Message.Keep or KeepFinished: %v", messageID, queue, err)
	}
	return job
}
