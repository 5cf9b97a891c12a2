package history

import (
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestOverlappingBuilds(t *testing.T) {
	builds := func(key string, from, to float64) func(*story) {
		return func(s *story) {
			s.h.AddBuild(&Build{Key: "main", Job: "old", Held: []Span{s.span(1, 5), s.span(2, 3)}})
			s.h.AddBuild(&Build{Key: key, Job: "new", Held: []Span{s.span(from, to)}})
		}
	}
	testStories(t, []storyTest{
		{"one after the other", builds("main", 5, 6), ""},
		{"at the same time", builds("main", 4, 6), BuildsOverlap},
		{"with another key", builds("other", 4, 6), ""},
	})
}

func TestBuildOutputs(t *testing.T) {
	lines := func(run int64, numbers ...int64) (text string) {
		for _, n := range numbers {
			text += BuildLine("job ", run, n)
		}
		return text
	}
	width := int64(len(lines(7, 0)))
	type chunks = []client.OutputChunk
	chunk := func(attempt int, missing int64, text string) client.OutputChunk {
		return client.OutputChunk{Attempt: attempt, Missing: missing, Text: text}
	}
	// reads has a job that run 8 finishes with three lines.
	reads := func(all ...client.OutputChunk) func(*story) {
		end := int64(0)
		for i := range all {
			end += all[i].Missing + int64(len(all[i].Text))
			all[i].End = end
		}
		return func(s *story) { s.h.AddBuildOutput(&BuildOutput{Prefix: "job ", Chunks: all, DoneBy: 8, Lines: 3}) }
	}
	whole := lines(8, 0, 1, 2)
	testStories(t, []storyTest{
		{"in pieces", reads(chunk(1, 0, whole[:5]), chunk(1, 0, whole[5:])), ""},
		{"after a run that was cut off", reads(chunk(1, 0, lines(7, 0, 1)[:width+3]), chunk(2, 0, whole)), ""},
		{"with a gap inside of lines", reads(chunk(1, 0, whole[:3]), chunk(1, width, whole[width+3:])), ""},
		{"only counted", reads(chunk(1, 3*width, "")), ""},
		{"a repeated line", reads(chunk(1, 0, lines(8, 0, 1, 1, 2))), OutputWrong},
		{"lines out of order", reads(chunk(1, 0, lines(8, 0, 2, 1))), OutputWrong},
		{"a lost line", reads(chunk(1, 0, lines(8, 0, 2))), OutputWrong},
		{"a lost start", reads(chunk(1, 0, lines(7, 0)), chunk(2, 0, lines(8, 1, 2))), OutputWrong},
		{"a lost end", reads(chunk(1, 0, lines(8, 0, 1))), OutputWrong},
		{"a lost run", reads(chunk(1, 0, lines(7, 0, 1, 2))), OutputWrong},
		{"a gap of the wrong size", reads(chunk(1, 0, lines(8, 0)), chunk(1, width-1, lines(8, 2))), OutputWrong},
		{"two runs in one attempt", reads(chunk(1, 0, lines(7, 0)+whole)), OutputWrong},
		{"one run in two attempts", reads(chunk(1, 0, lines(8, 0)), chunk(2, 0, lines(8, 1, 2))), OutputWrong},
		{"a falling attempt", reads(chunk(2, 0, lines(7, 0)), chunk(1, 0, whole)), OutputWrong},
		{"a line of another job", reads(chunk(1, 0, BuildLine("foe ", 7, 0)), chunk(2, 0, whole)), OutputWrong},
		{"a wrong position", func(s *story) {
			s.h.AddBuildOutput(&BuildOutput{Prefix: "job ", Chunks: chunks{{Attempt: 1, Text: whole, End: 4 * width}}})
		}, OutputWrong},
	})
}
