package fsm

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// outputWriter is the worker of one job, and knows what a reader must get.
type outputWriter struct {
	*scenario
	all []byte // a lost byte is 0
}

func newOutputWriter(t *testing.T) *outputWriter {
	s := newScenario(t)
	s.run("create-queue q keep_finished=60\nsend q a\nreceive q\n----")
	return &outputWriter{scenario: s}
}

func (w *outputWriter) write(gap int, text string) {
	w.all = append(w.all, make([]byte, gap)...)
	output := &fsmpb.Output{Offset: uint64(len(w.all)), Text: []byte(text)}
	w.all = append(w.all, text...)
	if got := w.save("q", &fsmpb.VisibilityChange{Receipt: w.receipts[0], VisibilityTimeoutS: 30, Output: output}); got != "ok\n" {
		w.t.Fatal(got)
	}
}

// read compares all output after a position with what was written. It returns how much text it has got.
func (w *outputWriter) read(after uint64) (got int) {
	for after < uint64(len(w.all)) {
		c := &fsmpb.PeekMessages{Queue: "q", Number: w.receipts[0].Number, OutputAfter: new(after)}
		chunks := w.fsm.Query(&fsmpb.Query{Principal: w.admin, Op: &fsmpb.Query_PeekMessages{PeekMessages: c}}).GetPeek().GetOutput()
		if size := (&fsmpb.OutputPage{Chunks: chunks}).SizeVT(); size == 0 || size > limits.MaxOutputWriteBytes+2*jobstate.OutputPageBytes {
			w.t.Fatalf("the response after %d has %d bytes", after, size)
		}
		for _, chunk := range chunks {
			start := chunk.End - uint64(len(chunk.Text))
			if start < after || chunk.End == after || !bytes.Equal(chunk.Text, w.all[start:chunk.End]) || !utf8.Valid(chunk.Text) {
				w.t.Fatalf("the chunk from %d to %d after %d is not what was written", start, chunk.End, after)
			}
			if got > 0 && len(bytes.Trim(w.all[after:start], "\x00")) > 0 {
				w.t.Fatalf("the text from %d to %d is missing after older text", after, start)
			}
			got, after = got+len(chunk.Text), chunk.End
		}
	}
	return got
}

func TestOutputKeepsItsNewestText(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ most, gap int }{
		"lines": {300, 0}, "blocks": {40_000, 0}, "largest writes": {limits.MaxOutputWriteBytes, 0}, "gaps": {3_000, 5},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, random := newOutputWriter(t), rand.New(rand.NewPCG(1, 2))
			for i := 0; len(w.all) < limits.MaxOutputBytes*3/2; i++ {
				end, line := len(w.all), fmt.Sprint(i, "€")
				text := strings.Repeat(line, 1+random.IntN(c.most/len(line)))
				if w.write(c.gap, text); w.read(uint64(end)) != len(text) {
					t.Fatalf("a reader who keeps up has missed a part of write %d", i)
				}
			}
			least := limits.MaxOutputBytes - jobstate.OutputBreakBytes
			if c.gap > 0 {
				least = limits.MaxOutputBytes * 9 / 10
			}
			if kept := w.read(0); kept < least || kept > limits.MaxOutputBytes+jobstate.OutputPageBytes+jobstate.OutputHeadBytes {
				t.Errorf("the job keeps %d bytes", kept)
			}
			for range 20 {
				w.read(random.Uint64N(uint64(len(w.all))))
			}
			v := w.fsm.View()
			defer v.Close()
			if n := v.Count(store.LiveOutputs(w.receipts[0].Queue)); n < 30 || n >= 70 {
				t.Errorf("the output has %d records", n)
			}
			checkState(t, w.fsm)
		})
	}
}

func TestOutputIsCounted(t *testing.T) {
	t.Parallel()
	w := newOutputWriter(t)
	w.write(0, "abc")
	w.write(5, "d")
	w.run("change-visibility q r1 visibility=30s output=abc\nquota q bytes=1\n----")
	w.write(0, "ef")
	if stored, missing := w.fsm.OutputBytes(); stored != 4 || missing != 7 {
		t.Errorf("%d bytes are stored, and %d are missing", stored, missing)
	}
}

// Nodes send no such output, but a state machine must survive any command.
func TestInvalidOutputIsIgnored(t *testing.T) {
	t.Parallel()
	w := newOutputWriter(t)
	w.write(0, "a")
	for _, o := range []*fsmpb.Output{
		{Offset: 1<<64 - 1, Text: []byte("wraps")}, {Offset: limits.MaxOutputPosition, Text: []byte("x")},
		{Offset: 1, Text: bytes.Repeat([]byte{0x80}, 2*jobstate.OutputPageBytes)}, {Offset: 1, Text: make([]byte, limits.MaxOutputWriteBytes+1)},
	} {
		w.save("q", &fsmpb.VisibilityChange{Receipt: w.receipts[0], VisibilityTimeoutS: 30, Output: o})
	}
	if got := w.command("output q m1"); got != "attempt 1: \"a\" to 1\n" {
		t.Error(got)
	}
}
