package clock

import (
	"fmt"
	"sync"
	"time"
)

// Variable is the environment variable with the path of the clock file.
const Variable = "FASTQUEUE_FAULT_CLOCK"

// lookAgain is how long a clock uses its last reading of the file.
const lookAgain = 10 * time.Millisecond

// Clock is a clock that a file controls. All methods are safe for concurrent use.
type Clock struct {
	path string
	real func() time.Time

	mu      sync.Mutex
	setting Setting
	looked  time.Time
}

// New returns a clock that is controlled by the file at path. It is correct while the file does not
// exist.
func New(path string) *Clock { return &Clock{path: path, real: time.Now} }

// Now returns the time of the clock. An invalid file ends the process, because the test would prove
// nothing.
func (c *Clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := c.real()
	if c.looked.IsZero() || now.Sub(c.looked) >= lookAgain {
		s, err := read(c.path)
		if err != nil {
			panic(fmt.Sprintf("fault clock: %v", err))
		}
		c.setting, c.looked = s, now
	}
	return c.setting.At(now)
}
