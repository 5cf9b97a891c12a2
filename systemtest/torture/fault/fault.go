package fault

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// Fault is one kind of fault. Use a new value for each round.
type Fault interface {
	// Name returns the name for --fault.
	Name() string
	// Description describes the fault on one line.
	Description() string
	// Needs returns the requirements of the fault.
	Needs() Needs
	// Inject injects the fault into a healthy cluster, waits and repairs the damage. It returns an
	// error if the cluster does not recover in time.
	Inject(ctx context.Context, s *Scene) (Evidence, error)
}

// Preparer is a Fault with preparations before the nodes start. Prepare may change the fields of
// the nodes. release is called after the nodes have stopped, and may be nil.
type Preparer interface {
	Prepare(ctx context.Context, s *Scene) (release func() error, err error)
}

// Needs are the requirements of a fault.
type Needs struct {
	Root  bool     // also needed for network namespaces
	FUSE  bool     // /dev/fuse
	Build []string // build tags for the FastQueue binary
}

// All returns new values of all faults.
func All() []Fault {
	return slices.Concat([]Fault{
		newKillLeader(), newKillFollower(), newKillAll(), newKillAllowed(), newPauseLeader(), newPauseFollower(), newTransfers(), newRollingRestart(), newUpgrade(), newTwoVersions(),
		newLagLeads(), newWipeLeads(), newReplaceMember(), newAddMember(), newKillInChange(),
		newSmallLogs(), newBackup(), newCopyOne(), newCopyAll(), newFrozenMove(), newBlockedStderr(), newSiteLost(),
	}, newSpareMachines(), proxyFaults(), streamFaults(), diskFaults(), damageFaults(), networkFaults(), clockFaults())
}

// Named returns new values of the named faults.
func Named(names []string) ([]Fault, error) {
	var chosen []Fault
	all := map[string]Fault{}
	for _, f := range All() {
		all[f.Name()] = f
	}
	for _, name := range names {
		f := all[name]
		if f == nil {
			return nil, fmt.Errorf("unknown fault %q; run \"torture list\" to see all faults", name)
		}
		chosen = append(chosen, f)
	}
	return chosen, nil
}

// kind contains the common fields of all faults.
type kind struct {
	name, description string
	needs             Needs
	maxOutage         time.Duration
}

// Name implements Fault.
func (k kind) Name() string { return k.name }

// Description implements Fault.
func (k kind) Description() string { return k.description }

// Needs implements Fault.
func (k kind) Needs() Needs { return k.needs }

// defaultMaxOutage is the time limit for most outages, which normally take one to three seconds.
const defaultMaxOutage = 20 * time.Second

// Missing lists the requirements that this machine does not meet. It ignores build tags.
func (n Needs) Missing() string {
	var missing []string
	if n.Root && os.Geteuid() != 0 {
		missing = append(missing, "root")
	}
	if n.FUSE {
		if f, err := os.OpenFile("/dev/fuse", os.O_RDWR, 0); err != nil {
			missing = append(missing, "/dev/fuse")
		} else if err := f.Close(); err != nil {
			missing = append(missing, "/dev/fuse")
		}
	}
	return strings.Join(missing, ", ")
}

// Tags returns the build tags that the faults need.
func Tags(faults []Fault) []string {
	var tags []string
	for _, f := range faults {
		tags = append(tags, f.Needs().Build...)
	}
	slices.Sort(tags)
	return slices.Compact(tags)
}

// Available returns the faults that this machine supports and that can be combined. Faults with
// proxies replace those with network namespaces if there are no namespaces.
func Available() []Fault {
	namespaces := Needs{Root: true}.Missing() == ""
	return slices.DeleteFunc(All(), func(f Fault) bool {
		_, standIn := f.(interface{ proxied() })
		return f.Needs().Missing() != "" || standIn && namespaces
	})
}
