// Package batchcall joins jobs into one call of a function. Each job runs in its own goroutine as usual,
// and waits there for the call. So it keeps its own lease, trace, follow-up jobs and outcome.
package batchcall

import (
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// Call is one batch. Each of its jobs must either Join or leave.
type Call struct {
	Context context.Context           // the parent of the function's context
	Began   atomic.Pointer[time.Time] // nil until the function runs
	ByGroup atomic.Bool               // see SplitByGroup

	members  []*member
	expected sync.WaitGroup
	once     sync.Once
}

type member struct {
	call   *Call
	arrive func()
	ctx    context.Context // nil: the job has not joined
	item   any
}

type memberKey struct{}

type callKey struct{}

// SplitByGroup asks the worker to give each later batch only one group. ctx is that of the function.
func SplitByGroup(ctx context.Context) {
	if c, ok := ctx.Value(callKey{}).(*Call); ok {
		c.ByGroup.Store(true)
	}
}

// Add returns the context for one more job, and a function to call when that job has ended.
// The function runs as soon as all jobs so far have joined or left.
func (c *Call) Add(ctx context.Context) (_ context.Context, leave func()) {
	m := &member{call: c, arrive: sync.OnceFunc(c.expected.Done)}
	c.members = append(c.members, m)
	c.expected.Add(1)
	return context.WithValue(ctx, memberKey{}, m), m.arrive
}

// Join returns when f has run once, with the items of all jobs whose contexts had not ended. The
// context of f ends with the last of theirs. A job outside a Call is a batch of one.
func Join[T any](ctx context.Context, item T, f func(context.Context, []T)) {
	own, ok := ctx.Value(memberKey{}).(*member)
	if !ok {
		f(ctx, []T{item})
		return
	}
	own.ctx, own.item = ctx, item
	own.arrive()
	own.call.expected.Wait()
	own.call.once.Do(func() { run(own.call, f) })
}

func run[T any](c *Call, f func(context.Context, []T)) {
	var items []T
	var contexts []context.Context
	for _, m := range c.members {
		if m.ctx != nil && m.ctx.Err() == nil {
			items, contexts = append(items, m.item.(T)), append(contexts, m.ctx)
		}
	}
	ctx, cancel := context.WithCancelCause(context.WithValue(c.Context, callKey{}, c))
	defer cancel(nil)
	var ended atomic.Int64
	for _, job := range contexts {
		stop := context.AfterFunc(job, func() {
			if ended.Add(1) == int64(len(contexts)) {
				cancel(context.Cause(job))
			}
		})
		defer stop()
	}
	if len(items) > 0 {
		c.Began.Store(new(time.Now()))
		f(ctx, items)
	}
}
