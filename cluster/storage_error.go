package cluster

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"github.com/fastqueue/fastqueue/fsm"
)

// StorageError is a failure of the disk or damage on it. The process should end with ExitStorage.
type StorageError struct {
	DataDir string
	Err     error
}

// Error implements error.
func (e *StorageError) Error() string { return storageAdvice(e.DataDir, e.Err) }

// Unwrap returns the cause.
func (e *StorageError) Unwrap() error { return e.Err }

// storageError wraps errors of the disk and of its content. Errors that an operator has caused,
// such as a lock, permissions or a wrong option, stay as they are.
func storageError(dataDir string, err error) error {
	var refusal interface{ Refused() bool }
	if err == nil || errors.As(err, &refusal) || errors.Is(err, fs.ErrPermission) {
		return err
	}
	return &StorageError{DataDir: dataDir, Err: err}
}

// exitAfter ends the process after an error of the replica.
func (n *Node) exitAfter(err error) {
	switch entry, isBug := errors.AsType[*fsm.EntryError](err); {
	case isBug:
		n.log.Error("stack for a bug report", "version", n.config.Version, "stack", entry.Stack)
		n.config.Exit(ExitBug, entryAdvice(n.config.DataDir, entry))
	case fsm.NeedsOtherVersion(err):
		n.config.Exit(ExitFailed, withUpgradeSteps(err, oldLogSteps, n.config.DataDir).Error())
	default:
		n.config.Exit(ExitStorage, storageError(n.config.DataDir, err).Error())
	}
}

// EntryRunbook names the steps after an fsm.EntryError.
const EntryRunbook = "see docs/operations.md#a-log-entry-stops-the-nodes"

// entryAdvice returns the error and what to do about it.
func entryAdvice(dataDir string, e *fsm.EntryError) string {
	restore := "fastqueue restore " + filepath.Clean(dataDir)
	how := fmt.Sprintf("%s --before-entry %d --data-dir NEW", restore, e.First)
	if e.First != e.Last {
		how = restore + " --check finds the entry for --before-entry"
	}
	return fmt.Sprintf("%v. This is a bug in FastQueue: report it with the stack above, and keep the data directory. "+
		"If the other nodes keep working, replace this one. If they stop too, install a version that fixes the bug, or stop all nodes "+
		"and restore a new cluster without this entry and all later ones (%s): %s", e, how, EntryRunbook)
}

// writeError is storageError for failed writes, where only system errors come from the disk.
func writeError(dataDir string, err error) error {
	var system syscall.Errno
	if !errors.As(err, &system) {
		return err
	}
	return storageError(dataDir, err)
}

// storageAdvice returns the error and what to do about it.
func storageAdvice(dataDir string, err error) string {
	return fmt.Sprintf("%v. If the disk is full or fails, fix that and restart the node. If a file is damaged and %s "+
		"A single node can continue with what is left, which can lack confirmed writes (fastqueue restore %s --data-dir NEW): "+
		"see docs/operations.md#a-node-reports-a-damaged-file", err, rejoinAdvice(dataDir), filepath.Clean(dataDir))
}

// identityAdvice says what to do without a valid node.json.
func identityAdvice(dataDir string) string {
	return "Restore that file from a copy if you have one. If " + rejoinAdvice(dataDir)
}

// rejoinAdvice says when and how a damaged directory can be replaced. It follows "if".
func rejoinAdvice(dataDir string) string {
	return fmt.Sprintf("a majority of the other members is up, no data is lost: move the data directory away (mv %s %[1]s.damaged) and "+
		"join again with an empty one (fastqueue join, or fastqueue serve with --peers). Otherwise keep the directory, and use \"fastqueue restore\" with a backup or with the "+
		"directory of another node. Do not run \"fastqueue serve\" on an empty directory without --peers, because that starts an empty cluster. "+
		"Nothing was deleted.", filepath.Clean(dataDir))
}
