// Package watchdog notices calls that do not return, for example because a disk hangs.
package watchdog

import (
	"sync/atomic"
	"time"
)

// looks is how many times Watch checks a call before it calls hung.
const looks = 10

// Watch calls hung once if stop is not called within limit. It counts checks instead of time, so a
// process that was suspended in the meantime is not mistaken for one that hangs.
func Watch(limit time.Duration, hung func()) (stop func()) {
	return WatchProgress(limit, func() uint64 { return 0 }, hung)
}

// WatchProgress is Watch for a call with many steps. The limit begins again whenever the result of progress has changed.
func WatchProgress(limit time.Duration, progress func() uint64, hung func()) (stop func()) {
	w := &watch{hung: hung, every: limit / looks, progress: progress, seen: progress()}
	timer := time.AfterFunc(w.every, func() { w.look(1) })
	return func() {
		w.stopped.Store(true)
		timer.Stop()
	}
}

type watch struct {
	stopped atomic.Bool
	hung    func()
	every   time.Duration

	progress func() uint64
	seen     uint64
}

func (w *watch) look(n int) {
	if now := w.progress(); now != w.seen {
		w.seen, n = now, 0
	}
	switch {
	case w.stopped.Load():
	case n < looks:
		time.AfterFunc(w.every, func() { w.look(n + 1) })
	default:
		w.hung()
	}
}
