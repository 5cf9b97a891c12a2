package auth

import (
	"testing"
	"testing/synctest"
	"time"
)

// Each request that waits for a lookup occupies a connection.
func TestFewRequestsWaitForLookups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := gate{running: make(chan struct{})} // no lookup ever starts
		for range maxWaitingLookups {
			go l.enter(t.Context(), maxWaitingLookups, lookupWait)
		}
		synctest.Wait()
		began := time.Now()
		if l.enter(t.Context(), maxWaitingLookups, lookupWait) || time.Since(began) > 0 {
			t.Errorf("one more waited for %s", time.Since(began))
		}
		time.Sleep(lookupWait)
		synctest.Wait()
		l.running = make(chan struct{}, 1)
		if !l.enter(t.Context(), maxWaitingLookups, lookupWait) {
			t.Error("nobody waits, but no lookup starts")
		}
	})
}
