package cluster

import (
	"encoding/hex"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm"
)

// MigrationMarker is the content of node.json while scripts/migrate replaces the files. No version starts with it.
const MigrationMarker = `{"migration": "unfinished"}` + "\n"

// Errors of CheckDirectory, which wraps them.
var (
	ErrNeedsMigration      = errors.New("has the data of FastQueue 0.1, which needs a migration")
	ErrUnfinishedMigration = errors.New("has an unfinished migration")
)

// Migrate creates the data directory of a new cluster with one node, whose state fill writes. The caller deletes the directory
// after an error. The cluster gets a new ID, so that nodes notice if two directories of one cluster were migrated.
func Migrate(o RestoreOptions, fill func(*fsm.Migration) error) (c fsm.Contents, err error) {
	if err := makeDirectory(o.DataDir); err != nil {
		return c, fmt.Errorf("create data directory: %w", err)
	}
	var broken failure
	defer broken.recover(&err)
	f, err := fsm.Open(filepath.Join(o.DataDir, stateDir), fsm.Options{Logger: o.Logger, Fatal: broken.fatal})
	if err != nil {
		return c, err
	}
	n := New(Config{DataDir: o.DataDir, NodeName: o.NodeName, LogStore: o.LogStore, Version: o.Version, Logger: o.Logger})
	n.directory = newDirectory(o.NodeName, o.LogStore)
	id := hex.EncodeToString(randomBytes(8))
	if err = f.Migrate(id, n.self(), fill); err == nil {
		v := f.View()
		c, err = v.Recount()
		v.Close()
	}
	term := f.Position().Term
	if err := errors.Join(err, f.Close()); err != nil {
		return c, err
	}
	if err := replica.CreateLog(filepath.Join(o.DataDir, logDir), o.LogStore, term, broken.fatal); err != nil {
		return c, err
	}
	return c, n.becomeMember(id)
}
