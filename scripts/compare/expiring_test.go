package main

import (
	"testing"
	"time"
)

func TestWorstRateFindsAStallAtAnySecond(t *testing.T) {
	for stall := range 23 {
		line := make(timeline, 30)
		for second := range 31 {
			if second < stall || second >= stall+8 {
				line.add(time.Duration(second) * time.Second)
			}
		}
		if got := line.worstRate(); got != 0.2 {
			t.Errorf("a stall of 8 s from second %d: rate %v, want 0.2", stall, got)
		}
	}
}
