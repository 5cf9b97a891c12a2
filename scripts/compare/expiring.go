package main

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// worstSeconds is the length of the period whose lowest rate is reported.
	worstSeconds = 10
	// resultsPerSecond ties the kept results to --key-window. It exceeds the rate of the load, so a
	// job is still kept when its key expires. That is the usual case, and the expensive one.
	resultsPerSecond = 15_000
)

// maxFinished returns how many results the queue keeps, or 0 for the default.
func (s shape) maxFinished() int64 { return resultsPerSecond * int64(s.keyWindow.Seconds()) }

// timeline counts the finished calls in each whole second of a measurement. All callers share it.
type timeline []atomic.Int64

func (t timeline) add(sinceStart time.Duration) {
	if second := int(sinceStart / time.Second); second < len(t) {
		t[second].Add(1)
	}
}

// worstRate returns the lowest rate of any worstSeconds in a row, or 0 if the timeline is shorter.
func (t timeline) worstRate() float64 {
	if len(t) < worstSeconds {
		return 0
	}
	periods := make([]int64, len(t)-worstSeconds+1)
	for first := range periods {
		for i := range worstSeconds {
			periods[first] += t[first+i].Load()
		}
	}
	return float64(slices.Min(periods)) / worstSeconds
}

func expiringTable(r *results, o *options) *table {
	t := &table{text: 1}
	t.add(fmt.Sprintf("jobs per second for %s, with a window of %s", o.expiringDuration, o.keyWindow), "mean", "worst 10 s")
	for _, c := range r.contenders {
		if f, measured := r.figure(jobsExpiring, c.name); measured {
			t.add(c.title, thousands(f.Rate), thousands(f.WorstRate))
		}
	}
	return t
}
