//go:build long

package fsm

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

func TestAcceptedWorkEnds(t *testing.T) {
	var peaks []float64
	eachWorkload(t, kindsThatEnd, *workloads, func(t *testing.T, w *workload) {
		r := startWorkload(t, w)
		r.wantEnd()
		r.wantBound()
		peaks = append(peaks, r.peak)
	})
	slices.Sort(peaks)
	if below, _ := slices.BinarySearch(peaks, 2); len(peaks) > 0 {
		t.Logf("%d of %d reach twice their quota, and the peak is %.1f times", len(peaks)-below, len(peaks), slices.Max(peaks))
	}
}

func TestAcceptedWorkEndsWithALimiter(t *testing.T) {
	var runs, tickets, fullTargets, isolations uint64
	eachWorkload(t, kindsThatEnd, *workloads, func(t *testing.T, w *workload) {
		w.addLimiter(rand.New(rand.NewPCG(w.seed, 1)))
		r := startWorkload(t, w)
		r.wantEnd()
		r.wantBound()
		runs++
		tickets += uint64(codec.BitIf(r.sawTicket, 1))
		fullTargets += uint64(codec.BitIf(r.sawFullTarget, 1))
		isolations += uint64(codec.BitIf(r.sawIsolation, 1))
	})
	t.Logf("of %d workloads, %d have tickets, %d full targets and %d isolated jobs", runs, tickets, fullTargets, isolations)
	if runs >= 20 && min(tickets, fullTargets, isolations) == 0 {
		t.Error("the workloads are too easy")
	}
}
