package fault

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestRecoveryOfTheLatency(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name                   string
		slowFor, afterwards    time.Duration
		wantErr, wantEffective bool
	}{
		{"recovers", 50 * time.Second, 10 * ms, false, true},
		{"recovers too late", 70 * time.Second, 10 * ms, true, true},
		{"the machine has become busy", time.Hour, 80 * ms, false, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, isLifted := Evidence{At: time.Now(), Effective: true}, false
				measure := func() (time.Duration, error) {
					time.Sleep(probeWindow)
					if time.Since(e.At) < c.slowFor {
						return 200 * ms, nil
					}
					return 30 * ms, nil
				}
				lift := func() time.Duration { isLifted = true; return c.afterwards }
				err := awaitRecovery(&e, 10*ms, measure, lift)
				if (err != nil) != c.wantErr || e.Effective != c.wantEffective {
					t.Errorf("got %v and %+v", err, e)
				}
				if recovers := !c.wantErr && c.wantEffective; isLifted == recovers {
					t.Errorf("the second baseline was measured: %t", isLifted)
				}
			})
		})
	}
}
