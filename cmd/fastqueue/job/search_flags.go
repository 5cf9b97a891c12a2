package job

import (
	"slices"
	"time"

	"github.com/spf13/pflag"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// SearchFlags are the filters of peek, for a search in all queues.
type SearchFlags struct{ flags filterFlags }

// Add defines the flags. Only --group reads a setting, because the other settings are meant for one queue.
func (o *SearchFlags) Add(f *pflag.FlagSet) {
	o.flags.onlyReads = true
	const usage = "state of the jobs: delayed, ready, leased, dead, or open for these four; " +
		"done, cancelled, expired, or finished for these three; or any"
	o.flags.addWithStates(f, usage, string(client.Open))
	for _, name := range filterNames {
		if name != "group" {
			cli.IgnoreSetting(f, name)
		}
	}
}

// Parse returns the filter.
func (o *SearchFlags) Parse(f *pflag.FlagSet) (client.Filter, error) {
	if err := CheckGroup(f, o.flags.filter.Group); err != nil {
		return client.Filter{}, err
	}
	return o.flags.parse(f, time.Now())
}

// FirstGiven returns the name of a given filter besides --group, or of one of the other flags. It is
// empty if there is none.
func (o *SearchFlags) FirstGiven(f *pflag.FlagSet, others ...string) string {
	for _, name := range slices.Concat(filterNames, others) {
		if name != "group" && f.Changed(name) {
			return name
		}
	}
	return ""
}

// CheckGroup returns an error for a value of --group that no job can have.
func CheckGroup(f *pflag.FlagSet, group string) error {
	return checkName(f, "group", group, limits.MaxGroupBytes)
}
