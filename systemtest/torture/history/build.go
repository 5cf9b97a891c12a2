package history

import (
	"fmt"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
)

// Build is one run of a job in an interruptible queue.
type Build struct {
	Key, Job    string
	Held        []Span // in which its handler has certainly run with a lease
	Interrupted bool
}

// BuildOutput is what one reader has got of a job's output, from its start.
type BuildOutput struct {
	Job, Prefix string // each line begins with Prefix
	Chunks      []client.OutputChunk

	// The run that has finished the job, and its number of lines. Both are 0 unless the reader has seen that end.
	DoneBy, Lines int64
}

// BuildCases counts the situations for I45 and I46.
type BuildCases struct {
	Interrupted int // a replacement has interrupted a handler
	Complete    int // a reader has followed a job until it was done
	Gaps        int // a chunk has counted missing bytes
	Attempts    int // the output of a job had a further attempt
}

func (c BuildCases) counts() []caseCount {
	return []caseCount{
		{"complete outputs (I45)", c.Complete},
		{"gaps in outputs (I45)", c.Gaps},
		{"further attempts in outputs (I45)", c.Attempts},
		{"interrupted builds (I46)", c.Interrupted},
	}
}

// BuildLine returns a line of a run, counted from 0. All lines with a prefix have the same length, so each one shows where its run began.
func BuildLine(prefix string, run, line int64) string {
	return prefix + fmt.Sprintf("%012d %06d\n", run, line)
}

// AddBuild records a run that has ended.
func (h *History) AddBuild(b *Build) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.builds = append(h.builds, b)
}

// AddBuildOutput records a reader that has ended.
func (h *History) AddBuildOutput(o *BuildOutput) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.buildOutputs = append(h.buildOutputs, o)
}

// checkBuilds finds runs with one key that held their leases at the same time (I46), and wrong outputs (I45).
func (c *check) checkBuilds() {
	type lease struct {
		Span
		of *Build
	}
	var leases []lease
	for _, b := range c.h.builds {
		if b.Interrupted {
			c.cases.Builds.Interrupted++
		}
		for _, s := range b.Held {
			if s.End.After(s.Start) {
				leases = append(leases, lease{s, b})
			}
		}
	}
	slices.SortFunc(leases, func(a, b lease) int { return a.Start.Compare(b.Start) })
	longest := map[string]lease{} // by key: the lease so far that ends last
	for _, l := range leases {
		last := longest[l.of.Key]
		if last.of != l.of && l.Start.Before(last.End) {
			c.add(BuildsOverlap, "with the key %s, %s ran %s, and %s ran %s", l.of.Key, last.of.Job, last.Span, l.of.Job, l.Span)
		}
		if l.End.After(last.End) {
			longest[l.of.Key] = l
		}
	}
	for _, o := range c.h.buildOutputs {
		r := &outputReader{BuildOutput: o, cases: &c.cases.Builds, runs: map[int64]bool{}}
		if err := r.readAll(); err != nil {
			c.add(OutputWrong, "the output of %s %v", o.Job, err)
		}
	}
}

// outputReader follows the lines of one output.
type outputReader struct {
	*BuildOutput
	cases *BuildCases

	end     int64  // of the last chunk
	attempt int    // of the last chunk
	partial string // the text since the last whole line or gap
	isCut   bool   // a gap comes just before partial

	// These describe the last whole line.
	run, runStart, lineEnd int64
	runAttempt             int
	runs                   map[int64]bool
}

func (r *outputReader) width() int64 { return int64(len(BuildLine(r.Prefix, 0, 0))) }

func (r *outputReader) readAll() error {
	for _, chunk := range r.Chunks {
		if err := r.readChunk(chunk); err != nil {
			return err
		}
	}
	if r.DoneBy == 0 {
		return nil
	}
	r.cases.Complete++
	if r.run == r.DoneBy {
		if want := r.runStart + r.Lines*r.width(); r.end != want {
			return fmt.Errorf("ends at %d instead of %d", r.end, want)
		}
	} else if r.end-r.lineEnd < r.Lines*r.width() {
		return fmt.Errorf("neither has nor counts the %d lines of run %d, which has finished the job", r.Lines, r.DoneBy)
	}
	return nil
}

func (r *outputReader) readChunk(chunk client.OutputChunk) error {
	position := r.end + chunk.Missing
	if chunk.Missing < 0 || position+int64(len(chunk.Text)) != chunk.End || chunk.Attempt < max(1, r.attempt) {
		return fmt.Errorf("goes from %d in attempt %d to %d in attempt %d, with %d bytes and %d missing ones",
			r.end, r.attempt, chunk.End, chunk.Attempt, len(chunk.Text), chunk.Missing)
	}
	if chunk.Missing > 0 {
		r.cases.Gaps++
	}
	if r.attempt != 0 && chunk.Attempt > r.attempt {
		r.cases.Attempts++
	}
	if chunk.Missing > 0 || chunk.Attempt > r.attempt {
		r.partial, r.isCut = "", chunk.Missing > 0
	}
	r.end, r.attempt = chunk.End, chunk.Attempt
	for piece := range strings.Lines(chunk.Text) {
		position += int64(len(piece))
		if r.partial += piece; !strings.HasSuffix(piece, "\n") {
			break
		}
		if !r.isCut || int64(len(r.partial)) >= r.width() {
			if err := r.readLine(r.partial, position); err != nil {
				return err
			}
		}
		r.partial, r.isCut = "", false
	}
	return nil
}

// readLine checks a line that ends at a position. If each line has the position that its number
// demands, none is repeated or out of order, and the gaps have exactly the size of the lost ones.
func (r *outputReader) readLine(text string, end int64) error {
	var run, line int64
	if _, err := fmt.Sscanf(strings.TrimPrefix(text, r.Prefix), "%d %d", &run, &line); err != nil || text != BuildLine(r.Prefix, run, line) {
		return fmt.Errorf("has the line %q, which the job has not written", text)
	}
	start := end - (line+1)*r.width()
	isSameRun := run == r.run && start == r.runStart && r.attempt == r.runAttempt
	isNewRun := !r.runs[run] && start >= r.lineEnd && r.attempt > r.runAttempt
	if !isSameRun && !isNewRun {
		return fmt.Errorf("has line %d of run %d up to %d in attempt %d, after run %d from %d to %d in attempt %d",
			line, run, end, r.attempt, r.run, r.runStart, r.lineEnd, r.runAttempt)
	}
	r.run, r.runStart, r.lineEnd, r.runAttempt, r.runs[run] = run, start, end, r.attempt, true
	return nil
}
