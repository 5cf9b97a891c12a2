package client

import (
	"cmp"
	"io"
	"strconv"
	"strings"

	"github.com/fastqueue/fastqueue/client/internal/joboutput"
)

// Output returns the writer for the live output of a job of Work, which Client.Output follows. It
// never blocks or fails, and several goroutines can use it. Bytes that are not UTF-8 become U+FFFD.
//
// The worker sends text within 200 ms, at most 64 KiB a second, and the rest with the next step or
// the end of the job. If more than 256 KiB wait, it drops the oldest, which readers see as Missing.
// A replay is muted until it has passed the job's newest entry, so it repeats no earlier lines.
//
// Output panics for a message of Receive.
func (d *Delivery) Output() io.Writer {
	var host stepHost
	d.write("Output", "use ReportProgress", func(o *jobOutput) { host = o.host })
	if host == nil || host.facts().isTooOld {
		return io.Discard
	}
	if d.output.live.Load() == nil {
		d.output.live.CompareAndSwap(nil, new(joboutput.Buffer))
	}
	return outputWriter{d.output.live.Load(), d.flowIfAny()}
}

type outputWriter struct {
	buffer *joboutput.Buffer
	flow   *flow // It can be nil.
}

// Write implements io.Writer.
func (w outputWriter) Write(p []byte) (int, error) {
	if w.flow == nil || !w.flow.isMuted() {
		w.buffer.Add(p)
	}
	return len(p), nil
}

// lastPassedBefore returns the index of the newest entry that an earlier run has saved or waited
// for, or -1. That run has already written all output before the entry.
func (f *flow) lastPassedBefore() int {
	newest, highest := -1, 0
	for i := range f.delivered {
		e := &f.delivered[i]
		isStep := e.Kind == KindStep && !strings.HasPrefix(e.Name, afterFailurePrefix)
		isWait := e.Kind == KindSleep || e.Kind == KindTimeout || e.Kind == KindStop || e.Awaited
		rank := cmp.Or(e.RepeatedAfter, i+1)
		if (isStep || isWait || e.Kind == KindCall) && e.isValidIn(f.queue) && rank > highest {
			newest, highest = i, rank
		}
	}
	return newest
}

// isMuted reports whether the run only repeats what an earlier one has done.
func (f *flow) isMuted() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.mutedUntil < 0 || f.ended != nil || f.isDeadLetter {
		return false
	}
	if e := &f.delivered[f.mutedUntil]; e.Kind == KindStep || e.Kind == KindCall {
		return !f.used[e.Name]
	}
	return f.isUnread(f.mutedUntil)
}

// withOutput adds live output, unless the part is empty.
func (e entry) withOutput(p joboutput.Part) entry {
	if p.Text == "" {
		return e
	}
	e = strconv.AppendInt(append(e, `,"Output":{"Offset":`...), p.Offset, 10)
	e, _ = e.withText("Text", p.Text) // it is UTF-8
	return append(e, '}')
}

// unconfirmedOutput returns the live output that a save, delete or return must carry.
func (j *job) unconfirmedOutput() joboutput.Part { return j.made.live.Load().All() }

// requestSave sends the outcome of a step together with all earlier output.
func (j *job) requestSave(s stepOutcome, sends []FollowUp) error {
	w := j.worker
	s.output = j.unconfirmedOutput()
	o := operation{w.queue, renewLease, true}
	err := w.c.saveStep(j.saveContext(), o, j.ReceiptHandle, w.o.VisibilityTimeout, s, sends...)
	if err == nil {
		j.made.live.Load().Confirm(s.output)
	}
	return err
}
