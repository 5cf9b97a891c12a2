// Command goworker is the program of client.Work for the tests of package contract, which describes what it does.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	config := client.Config{URLs: strings.Split(os.Getenv("FASTQUEUE_URL"), ","), APIKey: os.Getenv("FASTQUEUE_API_KEY"), APIKeyFile: os.Getenv("FASTQUEUE_API_KEY_FILE")}
	if os.Getenv("WORKER_PROTOCOL") == "http" {
		config.Protocol = client.OnlyHTTP
	}
	c, err := client.New(config)
	if err != nil {
		log.Fatal(err)
	}
	defer c.Close()
	o := client.WorkerOptions{
		Concurrency: number(os.Args[2]), VisibilityTimeout: seconds(os.Args[3]), TimeLimit: seconds(os.Args[4]), DrainTime: seconds(os.Args[5]),
		OnError: func(err error) { log.Print(err) },
	}
	o.InOrder, o.UntilEmpty = slices.Contains(os.Args[6:], "in-order"), slices.Contains(os.Args[6:], "until-empty")
	o.KeepSlot = slices.Contains(os.Args[6:], "keep-slot")
	if slices.Contains(os.Args[6:], "long-turns") {
		lengthenTurns()
	}
	if err := work(ctx, c, o); err != nil {
		log.Fatal(err)
	}
}

func queues() []string { return strings.Split(os.Args[1], ",") }

func work(ctx context.Context, c *client.Client, o client.WorkerOptions) error {
	if slices.Contains(os.Args[6:], "batch") {
		return workInBatches(ctx, c, o)
	}
	if len(queues()) == 1 {
		return c.Work(ctx, os.Args[1], o, job)
	}
	var handlers []client.Handler
	for _, queue := range queues() {
		handlers = append(handlers, client.Handler{Queue: queue, Job: job, Concurrency: o.Concurrency})
	}
	if !slices.Contains(os.Args[6:], "shared") {
		o.Concurrency *= len(handlers)
	}
	return c.WorkQueues(ctx, o, handlers...)
}

// counts is nil, so a write panics.
var counts map[string]int

func job(ctx context.Context, d client.Delivery) error {
	line, _, _ := strings.Cut(d.Body, "\n")
	name, rest, _ := strings.Cut(line, " ")
	fmt.Println("begin", name, os.Getpid())
	return act(ctx, d, name, rest)
}

func act(ctx context.Context, d client.Delivery, name, text string) error {
	action, argument, _ := strings.Cut(text, " ")
	switch action {
	case "flow":
		return runFlow(ctx, d, name, argument)
	case "program":
		return runProgram(ctx, d, name, argument)
	case "give-up":
		return client.GiveUp(errors.New(argument))
	case "snooze":
		return client.RetryAfter(time.Second, nil)
	case "ask":
		words := strings.Fields(argument)
		return askAPI(words[0], words[1], words[2])
	case "restart":
		return d.Restart(ctx, argument)
	case "progress":
		return d.SetProgress(argument)
	case "output", "spill", "chatter", "flood":
		return writeOutput(ctx, d.Output(), action, argument)
	case "linger":
		return linger(ctx, name, seconds(argument))
	case "persist":
		_ = linger(ctx, name, seconds(argument))
		return nil
	case "ok":
		return nil
	case "fail":
		return errors.New(argument)
	case "panic":
		counts[name]++
	case "crash":
		_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
		select {}
	case "sleep":
		end := time.Now().Add(seconds(argument))
		return until(ctx, name, func() bool { return time.Now().After(end) })
	case "spawn":
		child := exec.Command("sleep", argument)
		if err := child.Start(); err != nil {
			return err
		}
		fmt.Println("child", name, child.Process.Pid)
		return child.Wait()
	case "wait":
		return until(ctx, name, func() bool { return exists(argument) })
	case "block":
		time.Sleep(seconds(argument))
		return nil
	case "result":
		d.SetResult(argument)
		return nil
	case "large":
		d.SetResult(strings.Repeat("x", number(argument)))
		return nil
	case "binary":
		d.SetResult("\xff")
		return nil
	case "follow":
		d.Send(queues()[0], client.Message{Body: name + "-next ok"})
		d.SetResult(argument)
		return nil
	case "continue":
		d.Send(queues()[0], client.Message{Body: name + "-next ok", Key: name})
		return nil
	case "send":
		queue, count, _ := strings.Cut(argument, " ")
		for i := range number(count) {
			d.Send(queue, client.Message{Body: fmt.Sprintf("%s-%d ok", name, i+1)})
		}
		return nil
	case "history":
		newest := "-"
		if n := len(d.Failures); n > 0 {
			newest = d.Failures[n-1].Error
		}
		fmt.Println("history", name, d.LastAttempt, len(d.Failures), cmp.Or(d.DiedIn(), "-"), newest)
		return fmt.Errorf("failure-%d", len(d.Failures)+1)
	case "report":
		return report(ctx, &d, name, argument)
	}
	return fmt.Errorf("unknown action %q", action)
}

func report(ctx context.Context, d *client.Delivery, name, file string) error {
	for i := 1; !exists(file) && ctx.Err() == nil; i++ {
		if err := d.SetProgress(strconv.Itoa(i)); err != nil {
			return err
		}
		time.Sleep(time.Millisecond)
	}
	if err := d.SetProgress("last"); err != nil {
		return err
	}
	fmt.Println("reported", name)
	return until(ctx, name, func() bool { return false })
}

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func until(ctx context.Context, name string, isDone func() bool) error {
	for !isDone() {
		select {
		case <-ctx.Done():
			fmt.Println("told", name)
			return context.Cause(ctx)
		case <-time.After(50 * time.Millisecond):
		}
	}
	return nil
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	if err != nil {
		log.Fatal(err)
	}
	return n
}

func seconds(text string) time.Duration { return time.Duration(number(text)) * time.Second }
