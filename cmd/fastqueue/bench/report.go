package bench

import (
	"fmt"
	"io"
	"math/bits"
	"strings"
	"sync/atomic"
	"time"
)

// showProgress writes a line a second until done is closed.
func (b *bench) showProgress(w io.Writer, start time.Time, done <-chan struct{}) {
	ticker := time.NewTicker(progressInterval)
	defer ticker.Stop()
	var before uint64
	for {
		select {
		case <-done:
			return
		case now := <-ticker.C:
			total := b.operations.count()
			fmt.Fprintf(w, "%4.0fs  %8d %s/s  p50 %s  p99 %s  failed %d\n", now.Sub(start).Seconds(), total-before,
				b.o.Mode, shown(b.operations.quantile(0.5)), shown(b.operations.quantile(0.99)), b.failed.Load())
			before = total
		}
	}
}

// report writes the result of a run and returns an error if messages are lost, duplicated or out of
// order.
func (b *bench) report(w io.Writer, elapsed time.Duration, left int64) error {
	v := b.ledger.verdict()
	_, err := fmt.Fprintf(w, "%sacknowledged %d  received %d  lost %d  duplicated %d  out of order %d\n",
		b.measured(elapsed), v.acknowledged, v.received, v.lost, v.duplicated, v.outOfOrder)
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	return b.judge(v, left)
}

// reportInterrupted writes what was measured before the run was stopped.
func (b *bench) reportInterrupted(w io.Writer, elapsed time.Duration) error {
	_, err := fmt.Fprintf(w, "%sstopped early, so the messages were not checked\n", b.measured(elapsed))
	if err != nil {
		return fmt.Errorf("report: %w", err)
	}
	return ErrStopped
}

// measured returns the lines about the operations.
func (b *bench) measured(elapsed time.Duration) string {
	var s strings.Builder
	fmt.Fprintf(&s, "mode %s, %d callers, %d bytes, %d nodes, %s\n", b.o.Mode, b.o.Callers, b.o.Size, len(b.o.URLs), shown(elapsed))
	line := func(name string, h *histogram) {
		fmt.Fprintf(&s, "%-8s %9d  %9.1f/s  p50 %s  p90 %s  p99 %s  p99.9 %s  max %s\n", name, h.count(),
			float64(h.count())/elapsed.Seconds(), shown(h.quantile(0.5)), shown(h.quantile(0.9)), shown(h.quantile(0.99)),
			shown(h.quantile(0.999)), shown(time.Duration(h.max.Load())))
	}
	line(b.o.Mode, &b.operations)
	if b.o.Mode == ModeLoop {
		line(" send", &b.sends)
		line(" receive", &b.receives)
		if b.o.HTTP {
			line(" delete", &b.deletes)
		}
	}
	fmt.Fprintf(&s, "failed operations %d\n", b.failed.Load())
	if e := b.lastError.Load(); e != nil {
		fmt.Fprintf(&s, "last failure: %v\n", *e)
	}
	return s.String()
}

// judge turns the verdict into an error. After a receive without a response,
// leased messages are received late, so it ignores their order.
func (b *bench) judge(v verdict, left int64) error {
	switch {
	case left > 0:
		return fmt.Errorf("the queue still holds %d messages that no receive returned", left)
	case v.lost > 0 || v.duplicated > 0 && !b.repeats.Load():
		return fmt.Errorf("%d messages lost, %d duplicated", v.lost, v.duplicated)
	case v.outOfOrder > 0 && !b.lateMessages.Load():
		return fmt.Errorf("%d messages out of order", v.outOfOrder)
	}
	return nil
}

// shown rounds a duration to about three digits.
func shown(d time.Duration) time.Duration {
	switch {
	case d > 10*time.Second:
		return d.Round(100 * time.Millisecond)
	case d > 10*time.Millisecond:
		return d.Round(100 * time.Microsecond)
	default:
		return d.Round(time.Microsecond)
	}
}

// subBuckets is how many equal buckets each power of two has: durations are kept to within 1/64 of
// their size.
const (
	subBucketBits = 6
	subBuckets    = 1 << subBucketBits
)

// histogram counts durations of any size in a fixed space. It is safe for concurrent use.
type histogram struct {
	counts [(64 - subBucketBits) * subBuckets]atomic.Uint64
	total  atomic.Uint64
	max    atomic.Int64 // nanoseconds
}

// record counts one duration; a negative one counts as 0.
func (h *histogram) record(d time.Duration) {
	d = max(d, 0)
	h.counts[bucketOf(uint64(d))].Add(1)
	h.total.Add(1)
	for {
		old := h.max.Load()
		if int64(d) <= old || h.max.CompareAndSwap(old, int64(d)) {
			return
		}
	}
}

// count returns how many durations were recorded.
func (h *histogram) count() uint64 { return h.total.Load() }

// quantile returns a duration that the share q (0 to 1) of all durations do not exceed, 0 if there
// are none.
func (h *histogram) quantile(q float64) time.Duration {
	rank := uint64(q * float64(h.total.Load()))
	var seen uint64
	for i := range h.counts {
		seen += h.counts[i].Load()
		if seen > rank {
			return min(time.Duration(bucketEnd(i)), time.Duration(h.max.Load()))
		}
	}
	return time.Duration(h.max.Load())
}

// bucketOf returns the bucket of a value: its highest bit names a group of buckets, the bits below
// it one in the group.
func bucketOf(v uint64) int {
	if v < subBuckets {
		return int(v)
	}
	shift := bits.Len64(v) - 1 - subBucketBits
	return (shift+1)*subBuckets + int(v>>shift) - subBuckets
}

// bucketEnd returns the largest value of a bucket.
func bucketEnd(i int) uint64 {
	if i < subBuckets {
		return uint64(i)
	}
	shift := i/subBuckets - 1
	return (uint64(i%subBuckets+subBuckets)+1)<<shift - 1
}
