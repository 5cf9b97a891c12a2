package cluster

import (
	"testing"
	"time"
)

func TestLagInSeconds(t *testing.T) {
	began := time.Unix(1_700_000_000, 0)
	at := func(seconds float64) time.Time { return began.Add(time.Duration(seconds * float64(time.Second))) }
	var p progress
	if got := p.behind(at(0), 7); got != 0 {
		t.Errorf("with no sample it is %s behind", got)
	}
	p.record(at(0), 100)
	p.record(at(1), 200)
	for s := 2.0; s <= 60; s++ { // no writes
		p.record(at(s), 200)
	}
	p.record(at(61), 300)
	for _, test := range []struct {
		now     float64
		applied uint64
		want    time.Duration
	}{
		{61, 300, 0},
		{61, 1_000, 0},
		{61, 200, time.Second},
		{61, 250, 500 * time.Millisecond},
		{70, 300, 0},
		{70, 299, 9_010 * time.Millisecond},
		{61, 100, 61 * time.Second},
		{61, 5, 61 * time.Second}, // at least
	} {
		if got := p.behind(at(test.now), test.applied); got.Round(time.Millisecond) != test.want {
			t.Errorf("at %v s, with %d applied: %s, want %s", test.now, test.applied, got, test.want)
		}
	}
}

// A node that has just started has no old samples, so every lag looks short.
func TestOnlyAKnownLagCountsAsKeepingUp(t *testing.T) {
	var p progress
	at := time.Unix(1_700_000_000, 0)
	withoutSamples := p.keepsUp(at, 5)
	if p.record(at, 1_000); withoutSamples || p.keepsUp(at, 5) {
		t.Error("a member keeps up although the age of its entry is unknown")
	}
	at = at.Add(2 * time.Second)
	if p.record(at, 41_000); !p.keepsUp(at, 40_000) || p.keepsUp(at, 20_000) {
		t.Error("want that a member keeps up with a lag of 50 ms, and not with more than a second")
	}
}

func TestProgressIsBounded(t *testing.T) {
	var p progress
	at := time.Unix(1_700_000_000, 0)
	for i := range uint64(10 * maxProgress) {
		at = at.Add(time.Second)
		p.record(at, i)
	}
	if len(p.samples) > maxProgress {
		t.Errorf("%d samples are kept", len(p.samples))
	}
	if got := p.behind(at, 10*maxProgress-61); got != time.Minute {
		t.Errorf("60 entries, one a second, are %s behind", got)
	}
	p.record(at.Add(time.Second), 5) // a tail that was never committed was removed
	if got := p.behind(at, 10*maxProgress-1); got != 0 {
		t.Errorf("%s behind", got)
	}
}
