package sample

import (
	"fmt"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func waiting(name string) *fsmpb.PeekedMessage {
	wait := &fsmpb.Waiting{Kind: fsmpb.StepKind_SIGNAL, Name: name}
	return &fsmpb.PeekedMessage{State: fsmpb.MessageState_DELAYED, Waiting: wait, StepCount: 1}
}

// choose numbers the jobs from 0, and reads 3,000 of them in each request.
func choose(t *testing.T, size int64, jobs ...*fsmpb.PeekedMessage) (taken []uint64, s *Sample) {
	t.Helper()
	cursor, number := "", uint64(0)
	for page := range slices.Chunk(jobs, 3000) {
		var err error
		if s, err = New(size, cursor); err != nil {
			t.Fatal(err)
		}
		for _, job := range page {
			job.Number = number
			number++
			s.Add(job)
		}
		taken = append(taken, s.Fill()...)
		s.After = &fsmpb.PeekPosition{Number: number}
		if cursor, err = s.Cursor(); err != nil {
			t.Fatal(err)
		}
	}
	return taken, s
}

func TestPlacesFillTheSampleInTurns(t *testing.T) {
	taken, s := choose(t, 4,
		waiting("a"), waiting("a"), waiting("a"), waiting("b"), waiting("b"), waiting("b"),
		&fsmpb.PeekedMessage{}, &fsmpb.PeekedMessage{StepCount: 2},
		&fsmpb.PeekedMessage{State: fsmpb.MessageState_DEAD, StepCount: 2},
		&fsmpb.PeekedMessage{State: fsmpb.MessageState_DEAD})
	if got := fmt.Sprint(taken, s.Waiting, s.Others, s.Dead); got != "[0 3 7 1 4] {6 4} {1 1} 1" {
		t.Errorf("got %s", got)
	}
}

func TestNoCrowdHidesARarePlace(t *testing.T) {
	furtherOn := waiting("paid")
	furtherOn.StepCount++
	letters := func(i int) string { return fmt.Sprintf("%c%c%c", 'a'+i%26, 'a'+i/26%26, 'a'+i/676) }
	for name, c := range map[string]struct {
		crowd func(i int) string
		rare  *fsmpb.PeekedMessage
		want  int
	}{
		"another wait":       {func(int) string { return "paid" }, waiting("sent"), 11},
		"more records":       {func(int) string { return "paid" }, furtherOn, 11},
		"another version":    {func(int) string { return "paid-v2" }, waiting("paid-v1"), 11},
		"no wait":            {func(int) string { return "paid" }, &fsmpb.PeekedMessage{StepCount: 1}, 11},
		"names with IDs":     {func(i int) string { return fmt.Sprintf("paid-%x7", i) }, waiting("sent-1"), maxPlaces + 2},
		"names without rule": {letters, furtherOn, 2*maxPlaces + 2},
	} {
		var jobs []*fsmpb.PeekedMessage
		for i := range 10_000 {
			jobs = append(jobs, waiting(c.crowd(i)))
		}
		taken, _ := choose(t, 10, append(jobs, c.rare)...)
		if hasRare := slices.Contains(taken, 10_000); !hasRare || len(taken) != c.want {
			t.Errorf("%s: took %d jobs, want %d. The rare one: %t", name, len(taken), c.want, hasRare)
		}
	}
}
