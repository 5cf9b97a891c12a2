package stream

import "time"

// Elapsed returns the time between two moments. It also asks the wall clock, because the monotonic one stops while a machine sleeps.
func Elapsed(from, to time.Time) time.Duration { return max(to.Sub(from), to.Round(0).Sub(from)) }

// linkClock converts the times of a link's frames to the clock of this machine. It relies on the moments at which the client has asked,
// because any frame can arrive late, also the first one.
type linkClock struct {
	at   time.Time
	time int64 // the link had at most this time then
}

// leased returns the earliest start of the leases in a frame. One before the subscription or in the future means that a
// clock has jumped or that connecting was slow, and corrects the clock for later frames.
func (c *linkClock) leased(frameTime int64, subscribed time.Time) time.Time {
	now := time.Now()
	age := Elapsed(c.at, now) - time.Duration(frameTime-c.time)*time.Millisecond
	if possible := min(max(age, 0), Elapsed(subscribed, now)); possible != age {
		c.at, c.time = now.Add(-possible), frameTime
	}
	return now.Add(-max(age, 0))
}
