package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"

	"github.com/fastqueue/fastqueue/client"
)

const (
	topicName    = "events"
	searchedJobs = 200_000
	listedJobs   = 50_000 // and lines of one command
)

var (
	eventBody = sync.OnceValue(func() string { return string(orderJSON(64 << 10)) })
	sentLines = sync.OnceValue(func() string { return strings.Repeat(randomText(smallBody)+"\n", listedJobs) })
)

// featureShapes have one caller, who uses a topic, a search or the command line.
func featureShapes() []shape {
	all := []shape{
		{name: "features-neighbour", title: "sends beside a topic's publisher", call: connection.send, beside: publish, subscribers: 100},
		{name: "features-publisher", title: "64 KiB to 100 subscribers, beside sends", call: publish, beside: connection.send, subscribers: 100},
		{name: "features-batches", title: "batches of 1,000 to 10 subscribers", call: publishBatch, subscribers: 10, messages: client.MaxBatch, calls: 50},
		{name: "features-search", title: "jobs that a peek searches for a text", call: search, backlog: searchedJobs, messages: searchedJobs, calls: 5},
		{name: "features-list", title: "rows of `peek --max`", call: listJobs, backlog: listedJobs, messages: listedJobs, calls: 2},
		{name: "features-lines", title: "lines of `send --lines`", call: sendLines, messages: listedJobs, calls: 3},
		{name: "features-command", title: "`send` commands", call: sendCommand, calls: 100},
	}
	for i := range all {
		s := &all[i]
		s.clients, s.callers, s.messages, s.oursOnly = 1, 1, max(1, s.messages), true
	}
	return all
}

// prepareFeature stores the backlog of a shape, or creates its topic and starts the other caller.
func (l *load) prepareFeature(ctx context.Context, c connection) (stop func() error, err error) {
	for sent := 0; sent < l.shape.backlog && err == nil; sent += client.MaxBatch {
		err = c.(*fastQueueConnection).sendBatch(ctx, client.MaxBatch)
	}
	if l.shape.subscribers > 0 && err == nil {
		err = createTopic(ctx, l.system.(*fastQueue).admin, l.shape.subscribers)
	}
	if l.shape.beside == nil || err != nil {
		return func() error { return nil }, err
	}
	others, err := l.open(ctx, 1) // with the same node and API key
	if err != nil {
		return nil, err
	}
	other := &caller{load: &load{shape: shape{call: l.shape.beside}}, conn: others[0]}
	running, end := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() {
		for running.Err() == nil {
			other.call(ctx)
		}
	})
	return func() error {
		end()
		done.Wait()
		closeAll(others)
		return other.failure
	}, nil
}

func createTopic(ctx context.Context, admin *client.Client, subscribers int) error {
	_, err := admin.CreateQueue(ctx, topicName, client.QueueSettings{Topic: true})
	for i := 0; i < subscribers && err == nil; i++ {
		_, err = admin.CreateQueue(ctx, "subscriber"+strconv.Itoa(i), client.QueueSettings{Topics: []string{topicName}, MaxLength: 1_000_000})
	}
	return err
}

func publishBatch(c connection, ctx context.Context) error {
	return c.(*fastQueueConnection).sendBatchTo(ctx, topicName, client.MaxBatch)
}

func publish(c connection, ctx context.Context) error {
	_, err := c.(*fastQueueConnection).client.Send(ctx, topicName, client.Message{Body: eventBody()})
	return err
}

func search(c connection, ctx context.Context) error {
	ours := c.(*fastQueueConnection)
	for m, err := range ours.client.Peek(ctx, ours.queue(), client.Filter{Text: "no such order"}) {
		return fmt.Errorf("the search should find nothing, but got %q: %w", m.MessageID, err)
	}
	return nil
}

func listJobs(c connection, ctx context.Context) error {
	return runCommand(ctx, c, "", 1+listedJobs, "peek", "--max", strconv.Itoa(listedJobs))
}

func sendLines(c connection, ctx context.Context) error {
	return runCommand(ctx, c, sentLines(), listedJobs, "send", "--lines")
}

func sendCommand(c connection, ctx context.Context) error {
	return runCommand(ctx, c, "", 1, "send", "hello")
}

// runCommand runs a command of the nodes' binary for the queue, and checks how many lines it prints.
func runCommand(ctx context.Context, c connection, input string, lines int, name string, args ...string) error {
	ours := c.(*fastQueueConnection)
	run := command(ctx, ".", ours.program, append([]string{name, ours.queue()}, args...)...)
	run.Env, run.Stdin = append(os.Environ(), ours.env...), strings.NewReader(input)
	text, err := printed(run)
	if got := strings.Count(text, "\n") + 1; err == nil && got != lines {
		return fmt.Errorf("%s has printed %d lines, want %d", name, got, lines)
	}
	return err
}
