package replica

import (
	"context"
	"slices"
	"sync"
	"time"
)

const (
	clockSample = 10 * time.Second
	clockWait   = 200 * time.Millisecond // how long to wait for the voters beyond a quorum
	clockAlarm  = time.Second            // larger differences between members are logged
	clockJump   = 5 * time.Second        // a clock that lags more may jump forwards
)

// clock provides the timestamps of one term's entries. It starts at the lower median of the voters'
// clocks, but not before the time of the state, and continues on the monotonic clock. Reliable
// samples adjust its speed to between 0.9 and 1.1. It never runs backwards. It jumps forwards after
// two samples in a row that are far ahead, because the monotonic clock stops while a machine
// sleeps.
type clock struct {
	mu    sync.Mutex
	at    time.Time // when base was right, with Go's monotonic reading
	base  float64   // ms
	speed float64   // until clockSample after at
	slept bool      // the last sample was more than clockJump ahead
}

func newClock(state, target int64) *clock {
	return &clock{at: time.Now(), base: float64(max(state, target)), speed: 1}
}

// stamp returns the time for an entry in milliseconds since 1970.
func (c *clock) stamp() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return int64(c.read(time.Now()))
}

func (c *clock) read(now time.Time) float64 {
	elapsed := now.Sub(c.at)
	steered := min(elapsed, clockSample)
	return c.base + (c.speed*float64(steered)+float64(elapsed-steered))/float64(time.Millisecond)
}

// slew sets the speed so that the clock reaches the target within one sampling interval, if the
// limits allow it. It returns how far the clock jumped instead, or 0.
func (c *clock) slew(target int64) (jumped time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	c.base, c.at = c.read(now), now
	ahead := float64(target) - c.base
	again := c.slept
	c.slept = ahead > float64(clockJump.Milliseconds())
	if again && c.slept {
		c.base, c.speed, c.slept = float64(target), 1, false
		return time.Duration(ahead) * time.Millisecond
	}
	c.speed = min(1.1, max(0.9, 1+ahead/float64(clockSample.Milliseconds())))
	return 0
}

// Now returns the time that an entry would get, in milliseconds since 1970.
func (l *Leadership) Now() int64 { return l.clock.stamp() }

// slewClock keeps the clock close to the members' clocks.
func (l *Leadership) slewClock() {
	ticker := time.NewTicker(clockSample)
	defer ticker.Stop()
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-ticker.C:
			target, certain, err := l.SampleClocks()
			if err != nil || !certain {
				continue
			}
			if jumped := l.clock.slew(target + l.r.skippedMS.Load()); jumped > 0 {
				l.r.log.Warn("the time of the cluster jumped forwards; this machine may have been asleep", "seconds", jumped.Seconds())
				l.checkDue()
			}
		}
	}
}

// SampleClocks reads the clocks of at least a quorum, and of all voters that respond within
// clockWait. It returns their lower median and whether it is reliable.
func (l *Leadership) SampleClocks() (target int64, certain bool, err error) {
	ctx, cancel := context.WithTimeout(l.ctx, readIndexTimeout)
	defer cancel()
	clocks, complete, failure := l.askVoters(ctx, clockWait)
	if failure != nil {
		return 0, false, failure
	}
	if apart := spread(clocks); apart > clockAlarm.Milliseconds() {
		l.r.log.Warn("the clocks of members differ; check their time synchronisation", "milliseconds", apart)
	}
	target, certain = judgeClocks(clocks, complete)
	return target, certain, nil
}

// judgeClocks returns the lower median of a sample and whether it is reliable. If voters are
// missing and the others differ, the median may be a wrong clock.
func judgeClocks(clocks []int64, complete bool) (target int64, certain bool) {
	return lowerMedian(clocks), complete || spread(clocks) <= clockAlarm.Milliseconds()
}

func spread(clocks []int64) int64 { return slices.Max(clocks) - slices.Min(clocks) }

// lowerMedian returns the median, or the lower of the two middle values.
func lowerMedian(clocks []int64) int64 {
	sorted := slices.Sorted(slices.Values(clocks))
	return sorted[(len(sorted)-1)/2]
}

// clockReading is the time on a wall clock at a moment of this machine's monotonic clock.
type clockReading struct {
	at time.Time // includes the monotonic clock
	ms int64     // time on the wall clock, in milliseconds since 1970
}

// readBetween estimates when another node read its clock during a request. It picks the moment at
// which both clocks agree, or the nearest one. So a slow response does not make correct clocks look
// wrong.
func readBetween(asked time.Time, took time.Duration, own, said int64) *clockReading {
	apart := time.Duration(said-own) * time.Millisecond
	return &clockReading{at: asked.Add(min(max(0, apart), took)), ms: said}
}

// read returns what the clock shows at another moment.
func (m clockReading) read(now time.Time) time.Time { return time.UnixMilli(m.ms).Add(now.Sub(m.at)) }

// FollowClocks updates the time of Now from the clocks of voters. It ignores samples without a
// quorum and unreliable ones.
func (r *Replica) FollowClocks(now time.Time, clocks []int64, voters int) {
	if len(clocks) <= voters/2 {
		return
	}
	if target, certain := judgeClocks(clocks, len(clocks) == voters); certain {
		r.agreed.Store(&clockReading{at: now, ms: target})
	}
}

// Now returns the time for expiry checks on this node: the lower median of the voters' clocks, or
// the time of the state if that is later. So one wrong clock expires nothing early.
func (r *Replica) Now() time.Time {
	now := r.config.Wall()
	if m := r.agreed.Load(); m != nil {
		now = m.read(time.Now())
	}
	now = now.Add(r.Skipped())
	if state := time.UnixMilli(r.fsm.Now()); state.After(now) {
		return state
	}
	return now
}

// TimeAhead returns how far the time of the cluster is ahead of the voters' clocks. It is 0 until a quorum of them is known.
func (r *Replica) TimeAhead() time.Duration {
	m := r.agreed.Load()
	if m == nil {
		return 0
	}
	now := r.fsm.Now()
	if l := r.Leadership(); l != nil { // without writes, the time of the state is old
		now = l.clock.stamp()
	}
	return max(0, time.UnixMilli(now).Sub(m.read(time.Now()))-r.Skipped())
}
