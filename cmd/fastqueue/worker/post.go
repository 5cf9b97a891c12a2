package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

const (
	defaultPostTimeLimit = time.Minute
	maxRetryAfter        = 24 * time.Hour
	errorBodyTime        = time.Second // timeout for reading the body of an error response
	errorBodyBytes       = 16 << 10
	settingsTime         = time.Second // how long a job waits for the settings of its queue
)

// validatePost returns an error for flags that do not go with --post, or that need it.
func (o *receiveOptions) validatePost(f *pflag.FlagSet) error {
	if !f.Changed("post") {
		if cli.IsTyped(f.Lookup("webhook-secret-file")) {
			return errors.New("--webhook-secret-file has no effect without --post")
		}
		return nil
	}
	for _, name := range []string{"exec", "delete", "result", "output", "max"} {
		if cli.IsTyped(f.Lookup(name)) {
			return fmt.Errorf("--%s does not work with --post, which posts each message, and deletes it and stores its result after a status of 2xx", name)
		}
	}
	switch {
	case strings.TrimSpace(o.url) == "":
		return errors.New("--post: the URL is empty: give one, or leave the flag out to print the messages")
	case !o.follow && !o.untilEmpty:
		return errors.New("--post needs --follow or --until-empty, because the worker waits while the application is down")
	}
	return nil
}

// preparePost reads the URL and the secrets.
func (o *receiveOptions) preparePost(f *pflag.FlagSet) (err error) {
	if !f.Changed("time-limit") {
		o.timeLimit = defaultPostTimeLimit
	}
	if o.target, err = newWebTarget(o.url, o.concurrency); err == nil {
		o.target.secrets, err = readWebhookSecrets(o.secretFile)
	}
	return err
}

// poster runs the jobs of --post.
type poster struct {
	target       *webTarget
	outage       outage
	streak       streak
	log          func(string)
	settings     func(context.Context) (client.QueueDetails, error)
	hurry        <-chan struct{} // closed by the second signal
	isSharedStop func() bool
}

// run posts one message. The end of ctx cancels the request.
func (p *poster) run(ctx context.Context, d *client.Delivery) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-p.hurry:
			cancel(errHurried)
		case <-ctx.Done():
		}
	}()
	// The response has a context of its own, so that the job can go on without the rest of it.
	reading, stopReading := context.WithCancel(ctx)
	defer stopReading()
	var connected atomic.Bool
	began := time.Now()
	response, err := p.target.post(httptrace.WithClientTrace(reading, &httptrace.ClientTrace{
		GetConn: func(string) { connected.Store(false) },
		GotConn: func(httptrace.GotConnInfo) { connected.Store(true) },
	}), d, began)
	if err != nil {
		return p.withoutResponse(ctx, d, began, connected.Load(), err)
	}
	defer response.Body.Close()
	if response.StatusCode/100 == 2 {
		p.succeeded(d, began, time.Now())
		return p.finish(ctx, d, response)
	}
	f := postFailure{status: response.StatusCode, began: began, ended: time.Now()}
	f.wait, _ = retryAfterHeader(response.Header, f.ended)
	v := p.failed(d, f)                                       // before the body is read, because other jobs must not begin in that time
	if response.StatusCode == http.StatusSwitchingProtocols { // its body is the connection, which no context ends
		_ = response.Body.Close()
	}
	defer time.AfterFunc(errorBodyTime, stopReading).Stop()
	body, _ := io.ReadAll(io.LimitReader(response.Body, errorBodyBytes)) // its beginning is enough
	return p.afterFailure(ctx, d, f, v, p.target.statusError(response, body))
}

// withoutResponse returns the error of a job whose request has failed.
func (p *poster) withoutResponse(ctx context.Context, d *client.Delivery, began time.Time, connected bool, err error) error {
	cause, f := context.Cause(ctx), postFailure{began: began, ended: time.Now()}
	switch {
	case !connected && (cause == nil || errors.Is(cause, client.ErrTimeLimit)):
		p.outage.unreachable(began, time.Now())
		p.log(fmt.Sprintf("cannot reach %s, so the jobs wait and keep their attempts: %s", p.target.origin, p.target.excerpt(err.Error())))
		return client.RetryAfter(0, nil)
	case cause == nil:
		f.status = statusBroken
		err = fmt.Errorf("no response: the connection to %s has failed: %s", p.target.origin, p.target.excerpt(err.Error()))
	default:
		f.status = statusTimeLimit
		if err = fmt.Errorf("%w: no response from %s", cause, p.target.origin); !errors.Is(cause, client.ErrTimeLimit) {
			return err
		}
	}
	return p.afterFailure(ctx, d, f, p.failed(d, f), err)
}

// afterFailure returns the error with which a job returns to its queue.
func (p *poster) afterFailure(ctx context.Context, d *client.Delivery, f postFailure, v verdict, err error) error {
	isStopped := f.status != statusTimeLimit && p.isSharedStop()
	switch {
	case isStopped && !f.isRejection():
		return errSharedStop
	case !isStopped && v.counts && v.delay == 0:
		return err
	}
	q := p.queue(ctx)
	if q.Name == "" && d.LastAttempt { // a last attempt shows the limit, even if no node responds
		q.MaxAttempts = int64(d.ReceiveCount())
	}
	delay := v.delay
	if q.Retention > 0 { // the queue would reject a longer delay, and the lease would expire, which uses an attempt
		delay = min(delay, time.Duration(q.Retention-1)*time.Second)
	}
	switch {
	case isStopped || !f.usesAttempt(v, &q, d.ReceiveCount()):
		p.log(fmt.Sprintf("message %s waits for %s and keeps its attempts: %s", d.MessageID, delay, err))
		return client.RetryAfter(delay, nil)
	case delay > retryDelayOf(&q, d.ReceiveCount()):
		return client.RetryAfter(delay, err)
	}
	return err
}

// finish reads the response of a job that has succeeded. The work is done, so no problem with the response leads to another attempt.
func (p *poster) finish(ctx context.Context, d *client.Delivery, response *http.Response) error {
	body, err := io.ReadAll(io.LimitReader(response.Body, client.MaxResultBytes+1))
	if err != nil {
		err = fmt.Errorf("result incomplete: the job has run with status %d, but its response did not end: %s",
			response.StatusCode, p.target.excerpt(cmp.Or(context.Cause(ctx), err).Error()))
	}
	switch {
	case !d.IsKept():
		if err != nil {
			p.log(fmt.Sprintf("message %s is done: %s", d.MessageID, err))
		}
		return nil
	case err != nil:
		return client.GiveUp(err)
	case len(body) > client.MaxResultBytes:
		return client.GiveUp(fmt.Errorf("result too large: the job has run with status %d, but its response has more than %s, so store it elsewhere and respond with the address",
			response.StatusCode, cli.DataSize(client.MaxResultBytes)))
	case !utf8.Valid(body):
		return client.GiveUp(fmt.Errorf("result not valid: the job has run with status %d, but its response is not text in UTF-8, so encode binary data, for example with base64",
			response.StatusCode))
	}
	d.SetResult(string(body))
	return nil
}

// warnOfSingleAttempt says what an outage does to a queue with one attempt, if the worker may read
// the settings.
func (p *poster) warnOfSingleAttempt(ctx context.Context) {
	if q, err := p.settings(ctx); err == nil && q.MaxAttempts == 1 {
		p.log(fmt.Sprintf("the queue has one attempt, so each job that gets a 500 or times out is dead, even if all jobs fail. "+
			"To keep the backlog through such an outage: fastqueue queue update %s --max-attempts 2", q.Name))
	}
}

// queue returns the settings of the queue, or none if no node responds soon.
func (p *poster) queue(ctx context.Context) client.QueueDetails {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), settingsTime)
	defer cancel()
	q, _ := p.settings(ctx)
	return q
}

// retryDelayOf returns the delay that a queue gives to a failed attempt, without its random part.
func retryDelayOf(q *client.QueueDetails, attempt int) time.Duration {
	return time.Duration(min(q.RetryDelay<<min(max(attempt-1, 0), 32), q.MaxRetryDelay)) * time.Second
}

// retryAfterHeader returns the time that a response asks for, in whole seconds. A date is compared with that of the response, because
// the clocks can differ.
func retryAfterHeader(h http.Header, now time.Time) (wait time.Duration, ok bool) {
	text := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(text, 10, 64); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(min(seconds, uint64(maxRetryAfter/time.Second))) * time.Second, true
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	if date, err := http.ParseTime(h.Get("Date")); err == nil {
		now = date
	}
	return min(max(at.Sub(now.Truncate(time.Second)), 0), maxRetryAfter), true
}
