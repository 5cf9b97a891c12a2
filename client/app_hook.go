package client

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apphook"
)

// init gives package app what it needs beyond the public API.
func init() {
	apphook.Fatal, apphook.SendWith = fatal, sendWith
	apphook.BadCompensation = func(err error) any { return StepOption(func(o *stepOptions) { o.mistake = err }) }
	apphook.ForbidSteps = func(d any) {
		if output := d.(Delivery).output; output != nil {
			output.isInBatch = true
		}
	}
	apphook.PausesGroup = func(err error) bool { return longestPauseIn(err, ScopeGroup) != nil }
	apphook.ShareError = func(err error, jobs int) error {
		if jobs > 1 && returnAfter(err).Dead {
			return batchError{err}
		}
		return err
	}
	apphook.Claim = claimKey
	apphook.Post = func(ctx context.Context, c any, path string, in, out any, expect string) error {
		request := call{method: http.MethodPost, path: path, in: in, out: out, expect: expect, repeatable: true}
		return c.(*Client).do(ctx, request)
	}
	apphook.Deploy = func(ctx context.Context, c, request any) (apphook.Deployed, error) {
		return c.(*Client).deploy(ctx, request)
	}
	apphook.SendInBatches = func(ctx context.Context, c any, queue string, messages any) (any, error) {
		return c.(*Client).sendInBatches(ctx, queue, messages.([]Message))
	}
}

// sendWith implements apphook.SendWith.
func sendWith(ctx context.Context, client any, queue string, message any, store func([]byte) error) (err error) {
	c, m := client.(*Client), message.(Message)
	if c != nil && c.tracer != nil {
		trace, end := c.tracer.StartSend(ctx, queue, 0)
		defer func() { end("", err) }()
		m, _ = m.withTrace(trace, maxBatchBytes)
	}
	fields, err := m.MarshalJSON()
	if err != nil {
		return err
	}
	return store(fields)
}

// isOfApp reports whether package app has started the worker.
func (w *consumer) isOfApp() bool {
	queues, _ := w.Values.Value(apphook.Queues{}).([]string)
	return slices.Contains(queues, w.queue)
}

// NoteLongJob implements worker.Host.
func (w *consumer) NoteLongJob(id string) {
	if w.isOfApp() {
		w.c.warnings.log().Warn("fastqueue: a job has run for ten minutes; see TimeLimit", "queue", w.queue, "id", id)
	}
}

// deploy lets the node make the cluster match some declarations.
func (c *Client) deploy(ctx context.Context, request any) (result apphook.Deployed, err error) {
	err = c.do(ctx, call{method: http.MethodPost, path: "/deployments", in: request, out: &result, expect: `"changes"`, repeatable: true})
	return result, err
}

// kindClaim is the suspension of a job that has no key, although its job type declares one.
const kindClaim StepKind = "claim"

// claimKey implements apphook.Claim. Jobs of schedules, tests and replays have no sender, and need no claim.
func claimKey(delivery any, key func() string, ifExists string, debounce time.Duration) error {
	d := delivery.(Delivery)
	if d.output == nil || d.SystemAttributes["SenderId"] == "" || d.SystemAttributes["Claimed"] != "" {
		return nil
	}
	j, ok := d.output.host.(*job)
	if !ok || j.level < stepsLevel {
		return nil
	}
	name, err := newEntry("MessageDeduplicationId", strings.ToValidUTF8(key(), "\uFFFD"))
	if err != nil {
		return err
	}
	claim, seconds := newSuspension(kindClaim, "its key"), int64((debounce+time.Second-1)/time.Second)
	claim.body = fmt.Sprintf(`,"Claim":{%s,"IfExists":%q},"DelaySeconds":%d`, name, ifExists, seconds)
	j.claim.Store(claim)
	return &runEnded{wait: claim}
}
