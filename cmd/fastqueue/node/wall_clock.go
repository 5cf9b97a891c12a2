//go:build !faultclock

package node

import "time"

// wallClock is the machine's clock.
func wallClock() func() time.Time { return time.Now }
