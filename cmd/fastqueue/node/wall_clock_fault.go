//go:build faultclock

package node

import (
	"os"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/torture/clock"
)

// wallClock is a clock that a test sets wrong, if the environment names its file.
func wallClock() func() time.Time {
	path := os.Getenv(clock.Variable)
	if path == "" {
		return time.Now
	}
	return clock.New(path).Now
}
