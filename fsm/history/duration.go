package history

import (
	"math"
	"math/bits"
	"sort"
)

// Duration is a time rounded to three binary digits, which is exact to an eighth.
type Duration uint8

// DurationOf rounds milliseconds.
func DurationOf(ms int64) Duration {
	n := uint32(min(max(ms, 0), math.MaxUint32))
	shift := max(0, bits.Len32(n)-3)
	return Duration(uint32(shift)*4 + n>>shift)
}

// milliseconds returns the middle of the times that are rounded to d.
func (d Duration) milliseconds() uint32 {
	if d < 8 {
		return uint32(d)
	}
	shift := d/4 - 1
	return uint32(4+d%4)<<shift + 1<<(shift-1)
}

// histogram counts each Duration.
type histogram [124]uint32

func (h *histogram) percentile(percent uint64) uint32 {
	var all, seen uint64
	for _, n := range h {
		all += uint64(n)
	}
	for d, n := range h {
		if seen += uint64(n); seen*100 >= all*percent {
			return Duration(d).milliseconds()
		}
	}
	return 0
}

// timings has the durations of one queue in one minute.
type timings struct{ waited, ran histogram }

func (t *timings) add(a *Activity) {
	for _, d := range a.Waited {
		t.waited[d]++
	}
	for _, d := range a.Ran {
		t.ran[d]++
	}
}

func (t *timings) percentiles() Times {
	return Times{t.waited.percentile(50), t.waited.percentile(99), t.ran.percentile(50), t.ran.percentile(99)}
}

// SendTimes estimates when a message was sent from its number, because a receive does not read the content with the exact time.
// It is not safe for concurrent use.
type SendTimes struct{ marks []mark }

// mark says that the messages from a number on were sent at a time or later.
type mark struct {
	number uint64
	ms     int64
}

const maxMarks = 2_048

// Add records a new message. If there are too many marks, it drops those that are close together compared with their age.
func (s *SendTimes) Add(number uint64, nowMS int64) {
	if n := len(s.marks); n > 0 && s.marks[n-1].ms == nowMS {
		return
	}
	if len(s.marks) >= maxMarks {
		kept := s.marks[:1]
		for _, m := range s.marks[1:] {
			if m.ms-kept[len(kept)-1].ms > (nowMS-m.ms)/32 {
				kept = append(kept, m)
			}
		}
		s.marks = kept
	}
	s.marks = append(s.marks, mark{number, nowMS})
}

// Of returns when a message was sent, or 0 if that was before the first call of Add.
func (s *SendTimes) Of(number uint64) int64 {
	later := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].number > number })
	if later == 0 {
		return 0
	}
	return s.marks[later-1].ms
}
