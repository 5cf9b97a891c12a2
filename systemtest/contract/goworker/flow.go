package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// operation is a part of the action flow.
type operation struct {
	action string // if the operation is a string

	Op, Name, Special, Queue, Group, File string
	Attempts, Size                        int
	Seconds                               *int
	Value                                 any
	Items                                 []string
	Errors, Commit                        bool
	Do, Else                              []operation
}

func (o *operation) UnmarshalJSON(text []byte) error {
	if text[0] == '"' {
		return json.Unmarshal(text, &o.action)
	}
	type fields operation
	return json.Unmarshal(text, (*fields)(o))
}

// flow is one run of a job with that action.
type flow struct {
	d    client.Delivery
	name string
}

func runFlow(ctx context.Context, d client.Delivery, name, text string) error {
	var all []operation
	if err := json.Unmarshal([]byte(text), &all); err != nil {
		return err
	}
	if err := (flow{d, name}).run(ctx, all); err != nil {
		return err
	}
	fmt.Println("end", name)
	return nil
}

func (f flow) run(ctx context.Context, all []operation) error {
	for _, o := range all {
		if err := f.one(ctx, o); err != nil {
			return err
		}
	}
	return nil
}

func (f flow) one(ctx context.Context, o operation) error {
	switch o.Op {
	case "":
		return act(ctx, f.d, f.name, o.action)
	case "step":
		return f.step(ctx, o)
	case "wait":
		return f.got(o, nil, f.d.Wait(ctx, o.Name, time.Duration(*o.Seconds)*time.Second))
	case "wait_for":
		timeout := client.Forever
		if o.Seconds != nil {
			timeout = time.Duration(*o.Seconds) * time.Second
		}
		value, err := client.WaitFor[any](ctx, f.d, o.Name, timeout)
		return f.got(o, value, err)
	case "wait_any":
		name, value, err := client.WaitAny[any](ctx, f.d, o.Items, client.Forever)
		return f.got(operation{Name: name}, value, err)
	case "call":
		result, err := client.Call[*int](ctx, f.d, o.Name, o.Queue, client.Message{Body: o.Items[0], Group: o.Group})
		return f.got(o, []*int{result}, err)
	case "call_many":
		return f.callMany(ctx, o)
	case "has":
		fmt.Println("has", f.name, o.Name, f.d.Has(o.Name))
	case "try":
		return f.try(ctx, o)
	case "swallow":
		_ = f.run(ctx, o.Do)
	case "start":
		go func() { _ = f.run(ctx, o.Do) }()
		if o.Seconds == nil {
			time.Sleep(300 * time.Millisecond)
		}
	case "race":
		return f.race(ctx, o)
	case "if":
		if exists(o.File) {
			return f.run(ctx, o.Do)
		}
		return f.run(ctx, o.Else)
	default:
		return fmt.Errorf("unknown operation %q", o.Op)
	}
	return nil
}

func (f flow) got(o operation, value any, err error) error {
	if err != nil {
		return err
	}
	text, err := json.Marshal(value)
	fmt.Println("got", f.name, o.Name, string(text))
	return err
}

func (f flow) step(ctx context.Context, o operation) error {
	options := []client.StepOption{client.Attempts(o.Attempts)}
	if o.Seconds != nil {
		options = append(options, client.Timeout(time.Duration(*o.Seconds)*time.Second))
	}
	if o.Queue != "" {
		options = append(options, client.OnRollback(o.Queue, client.Message{Body: o.Name}))
	}
	if o.Commit {
		options = append(options, client.Commit())
	}
	value, err := client.Step(ctx, f.d, o.Name, func(ctx context.Context) (any, error) {
		fmt.Println("run", f.name, o.Name, f.d.IsLastAttempt())
		switch err := f.run(ctx, o.Do); {
		case err != nil:
			return nil, err
		case o.Size > 0:
			return strings.Repeat("x", o.Size), nil
		case o.Special == "not-json":
			return make(chan int), nil
		}
		return o.Value, nil
	}, options...)
	if text, isText := value.(string); o.Size > 0 {
		value = len(text)
	} else if o.Special != "" {
		value = isText
	}
	return f.got(o, value, err)
}

func (f flow) callMany(ctx context.Context, o operation) error {
	children := make([]client.Message, len(o.Items))
	for i, body := range o.Items {
		children[i] = client.Message{Body: body, Group: o.Group}
	}
	results, err := client.CallMany[*int](ctx, f.d, o.Name, o.Queue, children)
	if err != nil && !(o.Errors && client.IsFailure(err)) {
		return err
	}
	words := make([]string, len(results))
	for i, result := range results {
		if words[i] = "null"; result != nil {
			words[i] = fmt.Sprint(*result)
		}
	}
	if all, ok := err.(interface{ Unwrap() []error }); ok {
		for _, failed := range all.Unwrap() {
			words[failed.(*client.ChildFailedError).Index] = "failed"
		}
	}
	fmt.Println("got", f.name, o.Name, "["+strings.Join(words, ",")+"]")
	return nil
}

func (f flow) race(ctx context.Context, o operation) error {
	branch, cancel := context.WithTimeout(ctx, time.Duration(*o.Seconds)*time.Second)
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- f.run(branch, o.Do) }()
	select {
	case err := <-ended:
		if branch.Err() == nil {
			return err
		}
	case <-branch.Done():
	}
	return f.run(ctx, o.Else)
}

func (f flow) try(ctx context.Context, o operation) error {
	err := f.run(ctx, o.Do)
	if !client.IsFailure(err) {
		return err
	}
	if e, ok := errors.AsType[*client.StepFailedError](err); ok {
		fmt.Println("caught", f.name, "step", e.Name)
	} else if e, ok := errors.AsType[*client.SignalTimeoutError](err); ok {
		fmt.Println("caught", f.name, "timeout", e.Name)
	} else if e, ok := errors.AsType[*client.ChildFailedError](err); ok {
		fmt.Println("caught", f.name, "child", e.Name)
	}
	if failed := f.run(ctx, o.Else); failed != nil || !o.Errors {
		return failed
	}
	return err
}
