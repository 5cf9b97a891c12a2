package node

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/fsm"
)

// checkCut reports a --before-entry that drops a harmless entry, as after a typo. It runs when the restore is complete, because a
// dropped entry may hang or end this process.
func (r *restore) checkCut(stderr io.Writer) error {
	fmt.Fprintf(stderr, "Testing on a temporary copy whether entry %d must be dropped. Everything else is done.\n", r.beforeEntry)
	next := r.beforeEntry + 1
	if r.stopped.Dropped == 1 {
		next = 0
	}
	found, err := r.tryBefore(next)
	if _, fails := errors.AsType[*fsm.EntryError](err); fails || found.Rehearsal.Crash != nil {
		return nil
	}
	if err != nil {
		fmt.Fprintln(stderr, "warning: this test is incomplete:", err)
		return nil
	}
	if next != 0 {
		_, err = r.tryBefore(0)
	}
	rest := "No entry of this log fails"
	if entry, fails := errors.AsType[*fsm.EntryError](err); fails {
		rest = fmt.Sprintf("The first entry that fails is %d", entry.First)
	} else if err != nil {
		rest = fmt.Sprintf("The later entries could not be tested (%v)", err)
	}
	text := fmt.Sprintf("entry %d applies without an error, so --before-entry can drop confirmed writes needlessly. %s", r.beforeEntry, rest)
	if r.check {
		fmt.Fprintln(stderr, "warning:", text)
		return nil
	}
	return cli.Partly(fmt.Errorf("%s is restored, but %s. If the number is wrong, empty the directory and restore again. Otherwise start the node", r.dataDir, text))
}

// tryBefore checks the source with another --before-entry.
func (r *restore) tryBefore(entry uint64) (cluster.Restored, error) {
	node, log := *r.stopped, hclog.NewNullLogger()
	node.Before = entry
	return cluster.CheckBackup(func(work string) (io.ReadCloser, error) { return node.Backup(work, cli.Version(), log) }, node.Memory, log)
}
