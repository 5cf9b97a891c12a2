package main

import "testing"

func TestRatiosPairTheRounds(t *testing.T) {
	now := []figure{{Rate: 10}, {Rate: 20}, {Rate: 97}, {Rate: 1}}
	before := []figure{{Rate: 20}, {Rate: 10}, {Rate: 100}}
	if got, want := ratios(now, before, func(f figure) float64 { return f.Rate }), "0.97 (0.50-2.00)"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
