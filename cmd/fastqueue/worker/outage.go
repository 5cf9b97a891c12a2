package worker

import (
	"maps"
	"sync"
	"time"
)

const (
	firstOutagePause   = time.Second
	longestOutagePause = 8 * time.Second
	// longestAskedPause limits the effect of Retry-After on other jobs, because the response may be about one job.
	longestAskedPause = time.Minute
	longestJobDelay   = aloneTime / 2 // so that a second rejected job always comes in between
	// aloneTime is how long only one job must have been rejected, before it can lose an attempt without any evidence.
	aloneTime = 10 * time.Minute

	// A job gets blame if it is rejected again although another one has succeeded in between. It gets little if another rejected
	// job has succeeded, because an overloaded application rejects healthy jobs again and again.
	weakBlame   = 1
	strongBlame = 4
	enoughBlame = 12

	maxSuspects = 10_000
	// suspectTime is how long a rejected job is a sign of an outage, even if it is dead.
	suspectTime = time.Hour
)

// outage is the circuit breaker of --post. It also decides whether a rejection is the fault of its job. A rejection is a broken
// connection or a status such as 503, which an application that is down gives to all jobs, and a healthy one to a job that it cannot run.
type outage struct {
	mu       sync.Mutex
	pause    time.Duration // the latest one; 0: the application has responded since
	pausedAt time.Time     // requests that began earlier say nothing new
	until    time.Time     // no job begins before
	window   int           // jobs at a time after a pause; 0: no limit

	succeeded time.Time           // the latest beginning of a request that has succeeded
	recovered time.Time           // when a job last succeeded that had been rejected
	suspects  map[string]*suspect // by message ID

	alone      string // ID of the job that was rejected last
	aloneSince time.Time
}

// suspect is a job that was rejected.
type suspect struct {
	first, last time.Time
	blame       int
	runs        int // rejections after which it may have run
}

// verdict says what happens to a job whose request has failed.
type verdict struct {
	counts  bool          // the attempt has failed
	isAlone bool          // no other job was rejected for aloneTime, so it may hold up all others
	delay   time.Duration // the shortest one, in whole seconds

	// These are set if a rejected job may have run.
	runs         int  // how often
	rejectedJobs int  // since the last success, with this one, up to smallestBacklog
	isOld        bool // its first rejection was aloneTime ago
}

// slots returns how many jobs may run. After a pause, one job tests the application, and each response adds a slot.
func (o *outage) slots(now time.Time, concurrency int) int {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case now.Before(o.until):
		return 0
	case o.window == 0:
		return concurrency
	}
	// A slow job must not hold up the other slots, so time adds them too.
	return min(o.window+int(now.Sub(o.until)/time.Second), concurrency)
}

// responded records a response that shows that the application is up. The job may still have failed.
func (o *outage) responded(id string, began, now time.Time, isSuccess bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if isSuccess && began.After(o.succeeded) {
		o.succeeded = began
	}
	if isSuccess && o.suspects[id] != nil {
		o.recovered = now
	}
	if delete(o.suspects, id); id == o.alone {
		o.alone = ""
	}
	if o.window > 0 && !began.Before(o.pausedAt) {
		o.pause = 0
		o.window++
	}
}

// unreachable records a request that got no connection, which is never the fault of its job.
func (o *outage) unreachable(began, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.alone = ""
	o.beginPause(began, now, 0, true)
}

// brake pauses for the shortest time. The application responds, so healthy jobs may wait behind many bad ones.
func (o *outage) brake(began, now time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.beginPause(began, now, 0, false)
}

// rejected records a rejection.
func (o *outage) rejected(id string, f postFailure) (v verdict) {
	began, now, asked := f.began, f.ended, f.wait
	o.mu.Lock()
	defer o.mu.Unlock()
	isNew := o.suspects[id] == nil
	s := o.suspect(id, now)
	if o.succeeded.After(s.last) {
		if o.recovered.After(s.last) {
			s.blame += weakBlame
		} else {
			s.blame += strongBlame
		}
		v.counts = s.blame >= enoughBlame
	}
	s.last = now
	if v.isAlone = id == o.alone && now.Sub(o.aloneSince) >= aloneTime+asked; v.isAlone || id != o.alone {
		o.alone, o.aloneSince = id, now
	}
	if s.blame < strongBlame { // otherwise the application is probably up, and the next job shows it if not
		o.beginPause(began, now, min(asked, longestAskedPause), isNew)
	}
	// The delay outlasts the pause and grows, so that other jobs test the application, even behind several that it always rejects.
	v.delay = max(max(o.until.Sub(now), 0)+time.Second, min(now.Sub(s.first)/2, longestJobDelay), asked).Round(time.Second)
	if f.mayHaveRun() {
		s.runs++
		v.runs, v.rejectedJobs, v.isOld = s.runs, o.rejectedJobs(now), now.Sub(s.first) >= aloneTime
		v.delay = max(v.delay, min(time.Second<<min(s.runs, 16), longestJobDelay))
	}
	if v.counts {
		v.delay = asked
	}
	return v
}

func (o *outage) rejectedJobs(now time.Time) (n int) {
	for _, s := range o.suspects {
		if (!s.last.Before(o.succeeded) || s.last.Equal(now)) && now.Sub(s.last) < suspectTime {
			if n++; n == smallestBacklog {
				break
			}
		}
	}
	return n
}

// beginPause pauses for at least the time asked. The pause must not grow for a job that was rejected before, or a few such jobs would
// take turns and keep all others out.
func (o *outage) beginPause(began, now time.Time, asked time.Duration, grows bool) {
	if !began.Before(o.pausedAt) {
		o.pausedAt, o.window = now, 1
		if asked = max(asked, firstOutagePause); grows {
			o.pause = min(max(2*o.pause, firstOutagePause), longestOutagePause)
			asked = max(asked, o.pause)
		}
	}
	if until := now.Add(asked); until.After(o.until) {
		o.until = until
	}
}

// suspect returns the record of a job. Those of jobs that are dead or went to other workers stay until there are too many.
func (o *outage) suspect(id string, now time.Time) *suspect {
	if o.suspects[id] == nil {
		if len(o.suspects) >= maxSuspects {
			maps.DeleteFunc(o.suspects, func(_ string, s *suspect) bool { return now.Sub(s.last) > 2*longestJobDelay })
		}
		if o.suspects == nil || len(o.suspects) >= maxSuspects {
			o.suspects = map[string]*suspect{}
		}
		o.suspects[id] = &suspect{first: now, last: now}
	}
	return o.suspects[id]
}
