package load

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	keptQueue = "kept"
	queueKeep = time.Hour // keep_finished of keptQueue

	// longestWait limits a wait for a job or set. The recorder takes a request that is canceled much later for a failed one.
	longestWait = 3 * time.Second
	resultPause = 200 * time.Millisecond // maximum time between the steps of a job or set
	recentJobs  = 50                     // most looks are at these, because some of them are about to expire
	finalLooks  = 100                    // at the end, and in a restored cluster
)

// keepJob sends a kept job and waits for it, while it finishes the jobs that are ready. Then it looks at earlier results.
func (w *worker) keepJob(ctx context.Context) {
	keep := []time.Duration{2 * time.Second, 20 * time.Second, queueKeep}[w.random.IntN(3)]
	m := client.Message{Key: fmt.Sprint("kept-", w.bodies.Add(1))}
	if m.Body = fmt.Sprint(w.secret, " ", m.Key, " ", keep); keep != queueKeep {
		m.Keep = keep
	}
	var sent client.Sent
	_, err := w.request(ctx, func(ctx context.Context) (err error) {
		sent, err = w.api.Send(ctx, keptQueue, m)
		return err
	})
	var waiter sync.WaitGroup
	if outcome, _ := w.outcomeOf("send a kept job", err, nil); outcome == history.OK {
		api, job := w.anyClient(), []client.Ref{client.ByID(sent.MessageID), client.ByKey(m.Key)}[w.random.IntN(2)]
		waiter.Go(func() { w.awaitJob(ctx, api, job, sent.MessageID) })
	}
	nodes.Pause(ctx, w.upTo(resultPause))
	jobs, _ := w.take(ctx, keptQueue)
	for _, d := range jobs {
		w.reportProgress(ctx, d)
		w.finishJob(ctx, d)
	}
	waiter.Wait()
	if ids := w.history.FinishedBefore(time.Now()); len(ids) > 0 {
		w.look(ctx, ids[w.random.IntN(len(ids))])
		w.look(ctx, ids[len(ids)-1-w.random.IntN(min(len(ids), recentJobs))])
	}
}

// anyClient returns a client of one random node, with or without streams.
func (w *worker) anyClient() *client.Client {
	return [][]*client.Client{w.oneNode, w.oneStream}[w.random.IntN(2)][w.random.IntN(len(w.oneNode))]
}

// take receives from a queue whose deliveries the history does not record.
func (w *worker) take(ctx context.Context, queue string) (got []client.Delivery, span history.Span) {
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		got, err = w.api.Receive(ctx, queue, client.ReceiveOptions{Max: smallBatch, SystemAttributes: true})
		return err
	})
	w.outcomeOf("receive from "+queue, err, nil)
	return got, span
}

// await runs a wait for up to longestWait, and reports whether it has ended in time.
func await(ctx context.Context, wait func(context.Context) error) (span history.Span, inTime bool, err error) {
	limited, cancel := context.WithTimeout(ctx, longestWait)
	defer cancel()
	span.Start = time.Now()
	err = wait(limited)
	span.End = time.Now()
	return span, err == nil || limited.Err() == nil, err
}

func (w *worker) awaitJob(ctx context.Context, api *client.Client, ref client.Ref, id string) {
	var job client.Peeked
	span, inTime, err := await(ctx, func(ctx context.Context) (err error) {
		job, err = api.Wait(ctx, keptQueue, ref, client.WaitOptions{})
		return err
	})
	if inTime {
		w.outcomeOf("wait for a job", w.saw(&history.Look{Span: span, MessageID: id, Waited: true}, job, err), nil)
	}
}

// look reads a kept job through any node. The job is empty after an error.
func (w *worker) look(ctx context.Context, id string) (job client.Peeked) {
	span, err := w.request(ctx, func(ctx context.Context) (err error) {
		job, err = w.anyClient().PeekOne(ctx, keptQueue, client.ByID(id))
		return err
	})
	w.outcomeOf("look at a job", w.saw(&history.Look{Span: span, MessageID: id}, job, err), nil)
	return job
}

// saw records a look that has found its job or has not, and returns other errors.
func (l *Load) saw(look *history.Look, job client.Peeked, err error) error {
	if err == nil {
		look.State, look.Result = job.State, job.Result
	} else if !hasCode(err, client.CodeMessageNotFound) {
		return err
	}
	l.history.AddLook(look)
	return nil
}

// reportProgress checks that a confirmed progress can be read during its attempt.
func (w *worker) reportProgress(ctx context.Context, d client.Delivery) {
	progress := fmt.Sprint(w.secret, " attempt ", d.ReceiveCount())
	_, err := w.request(ctx, func(ctx context.Context) error {
		return w.api.ReportProgress(ctx, keptQueue, d.ReceiptHandle, Lease, progress)
	})
	if outcome, _ := w.outcomeOf("report progress", err, messageCodes()); outcome != history.OK {
		return
	}
	if job := w.look(ctx, d.MessageID); job.State == client.Leased && job.Attempts == d.ReceiveCount() && job.Progress != progress {
		w.history.AddFinding(history.WrongProgress, fmt.Sprintf("%s had the progress %q after %q was confirmed", d.MessageID, job.Progress, progress))
	}
}

// finishJob deletes a job with a result. Some results are so large that the nodes store them apart from the job.
func (w *worker) finishJob(ctx context.Context, d client.Delivery) {
	f := &history.Finish{MessageID: d.MessageID, Result: fmt.Sprint("result ", w.bodies.Add(1), " ", w.secret)}
	if w.random.IntN(16) == 0 {
		f.Result += strings.Repeat(".", w.random.IntN(20_000))
	}
	var err error
	if f.Keep, err = time.ParseDuration(lastWord(d.Body)); err != nil {
		w.history.AddFinding(history.Unsent, fmt.Sprintf("%s in %s has the body %q", d.MessageID, keptQueue, d.Body))
	}
	f.Span, err = w.request(ctx, func(ctx context.Context) error {
		return w.api.DeleteWithResult(ctx, keptQueue, d.ReceiptHandle, f.Result)
	})
	f.Outcome, _ = w.outcomeOf("delete with a result", err, messageCodes())
	w.history.AddFinish(f)
}

func lastWord(body string) string { return body[strings.LastIndexByte(body, ' ')+1:] }

// readResults looks at results of all ages in a cluster whose state is from the time at. Results go on expiring after that time.
func (l *Load) readResults(ctx context.Context, api *client.Client, at history.Span) error {
	ids := l.history.FinishedBefore(at.Start)
	for i := len(ids) - 1; i >= 0; i -= 1 + len(ids)/finalLooks {
		err := nodes.Until(ctx, nodes.Timeout, "a result is read", func() error {
			job, err := api.PeekOne(ctx, keptQueue, client.ByID(ids[i]))
			return l.saw(&history.Look{Span: history.Span{Start: at.Start, End: time.Now()}, MessageID: ids[i]}, job, err)
		})
		if err != nil {
			return err
		}
	}
	return nil
}
