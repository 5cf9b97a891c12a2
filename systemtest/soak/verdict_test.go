package soak

import (
	"slices"
	"testing"
)

// tolerance is how far a value may rise: a share of its early level, plus a fixed amount.
type tolerance struct{ share, amount float64 }

var tolerances = map[string]tolerance{
	"memory_MiB":  {0.1, 4},
	"open_files":  {0.1, 10},
	"threads":     {0, 4},
	"goroutines":  {0.1, 10},
	"state_MiB":   {0.2, 2},
	"state_files": {0.2, 10},
	"log_MiB":     {0.2, 1},
	"log_files":   {0.2, 1},
	"quota_KiB":   {0.05, 0},
	"p99_ms":      {0.5, 20},
}

type verdict struct{ early, late, limit float64 }

func (v verdict) grows() bool { return v.late > v.limit }

// judge compares two windows of evenly spaced samples. The first third is the warm-up. Of 45
// minutes, the windows are minutes 15 to 25 and 35 to 45. Medians ignore a sawtooth and a spike.
func judge(samples []float64, allowed tolerance) verdict {
	n := len(samples)
	width := max(1, n*2/9)
	early := quantile(samples[n/3:][:width], 0.5)
	late := quantile(samples[n-width:], 0.5)
	return verdict{early, late, early*(1+allowed.share) + allowed.amount}
}

func quantile(values []float64, q float64) float64 {
	return slices.Sorted(slices.Values(values))[int(q*float64(len(values)))]
}

func TestVerdictFindsOnlyLastingGrowth(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		at    func(i int) int
		grows bool
	}{
		"sawtooth":        {func(i int) int { return 50 + i%13*8 }, false},
		"warm-up":         {func(i int) int { return min(i, 90) }, false},
		"final spike":     {func(i int) int { return 50 + i/260*500 }, false},
		"slow growth":     {func(i int) int { return 50 + i/10 }, true},
		"rising sawtooth": {func(i int) int { return 50 + i%13*8 + i/5 }, true},
	} {
		samples := make([]float64, 270)
		for i := range samples {
			samples[i] = float64(c.at(i))
		}
		if v := judge(samples, tolerances["memory_MiB"]); v.grows() != c.grows {
			t.Errorf("%s: got %+v, want growth: %t", name, v, c.grows)
		}
	}
}
