package main

import (
	"fmt"
	"slices"
)

// baseTable divides each round by the same round of the base, because the speed of the machine drifts.
func baseTable(r *results) *table {
	t := &table{text: 2}
	t.add("× base: median (range)", "", "rate", "worst 10 s", "p50", "p99", "CPU/message: servers", "client", "RssAnon", "state")
	for _, c := range r.ours() {
		for _, s := range r.shapes {
			now, before := r.figures[c.name][s.name], r.figures[c.name+baseSuffix][s.name]
			if len(before) == 0 {
				continue
			}
			rate := ""
			if s.hasRate() {
				rate = ratios(now, before, func(f figure) float64 { return f.Rate })
			}
			t.add(c.title, s.title, rate,
				ratios(now, before, func(f figure) float64 { return f.WorstRate }),
				ratios(now, before, func(f figure) float64 { return f.P50.Seconds() }),
				ratios(now, before, func(f figure) float64 { return f.P99.Seconds() }),
				ratios(now, before, func(f figure) float64 { return f.ServerCPU.Seconds() }),
				ratios(now, before, func(f figure) float64 { return f.ClientCPU.Seconds() }),
				ratios(now, before, func(f figure) float64 { return float64(f.Anonymous) }),
				ratios(now, before, func(f figure) float64 { return float64(f.State) }))
		}
	}
	return t
}

// ratios formats the median and the range of a value's ratios. It is empty if neither side has the value.
func ratios(now, before []figure, value func(figure) float64) string {
	var each []float64
	for round := range min(len(now), len(before)) {
		if a, b := value(now[round]), value(before[round]); a > 0 || b > 0 {
			each = append(each, a/b)
		}
	}
	if len(each) == 0 {
		return ""
	}
	middle := median(each, func(a, b float64) float64 { return (a + b) / 2 })
	return fmt.Sprintf("%.2f (%.2f-%.2f)", middle, slices.Min(each), slices.Max(each))
}
