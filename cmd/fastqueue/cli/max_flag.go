package cli

import (
	"fmt"

	"github.com/spf13/pflag"
)

// MaxFlag is the flag --max of a list that can be very long.
type MaxFlag int

// Add defines the flag for a list of items, such as "jobs".
func (m *MaxFlag) Add(f *pflag.FlagSet, items string) {
	f.IntVar((*int)(m), "max", 100, "largest number of "+items+" to list")
	IgnoreSetting(f, "max") // FASTQUEUE_MAX is for receive and peek
}

// Check returns an error unless the value is positive.
func (m MaxFlag) Check() error {
	if m < 1 {
		return fmt.Errorf("--max %d: use 1 or more", m)
	}
	return nil
}
