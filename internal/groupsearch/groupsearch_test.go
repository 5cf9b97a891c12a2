package groupsearch

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestSearchNamesWhatItLeavesOut(t *testing.T) {
	for name, c := range map[string]struct {
		each, want int
		takes      time.Duration
		incomplete string
	}{
		"complete":    {each: 2, want: 26},
		"long queues": {each: 51, want: 500, incomplete: "abcdefghijklm"},
		"many jobs":   {each: 45, want: 500, incomplete: "lm"},
		"slow queues": {takes: time.Second, incomplete: "defghijklm"},
	} {
		synctest.Test(t, func(t *testing.T) {
			jobs, incomplete, err := Search(strings.Split("abcdefghijklm", ""), func(_ string, limit int) ([]int, bool, error) {
				time.Sleep(c.takes)
				return make([]int, min(limit, c.each)), c.each > limit, nil
			})
			if err != nil || len(jobs) != c.want || strings.Join(incomplete, "") != c.incomplete {
				t.Errorf("%s: %d jobs, more in %v, %v", name, len(jobs), incomplete, err)
			}
		})
	}
}

func TestAnErrorIsNoEmptyResult(t *testing.T) {
	down := errors.New("down")
	_, _, err := Search([]string{"a"}, func(string, int) ([]int, bool, error) { return nil, false, down })
	if !errors.Is(err, down) {
		t.Errorf("got %v", err)
	}
}
