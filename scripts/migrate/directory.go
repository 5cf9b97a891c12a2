package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/logstore"
)

const (
	nodeFile = "node.json"
	workDir  = "unfinished-migration" // has "copy" for the exporter, "new" and "old"
	oldDir   = "old-5412592"          // as in 0.3, so that its unfinished migrations can continue
)

// directory is a data directory. The migration works inside it, because it can be a mount point, and because a node that found
// it missing would start an empty cluster. Its node.json always exists, and says what to do after a kill:
//
//	that of 0.1       the old data is untouched, and the migration begins again
//	the marker        no version starts. The new files are complete, and finish continues to move them
//	today's           only the work directory can be left
type directory struct {
	root    string
	lock    *os.File  // against other migrations
	logLock io.Closer // against the old node

	renamed func() // is called after each rename, where tests stop the migration
}

func openDirectory(path string) (*directory, error) {
	d := &directory{root: path, renamed: func() {}}
	if _, err := os.Stat(d.path(nodeFile)); errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: run the migration as the owner of the directory, or as root", err)
	} else if err != nil {
		return nil, fmt.Errorf("%s is not the data directory of a node (%w): give the --data-dir of the node", path, err)
	}
	var err error
	if d.lock, err = os.Open(path); err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(d.lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		d.close()
		return nil, fmt.Errorf("another migration uses %s (%w): wait until it has ended", path, err)
	}
	return d, nil
}

func (d *directory) close() {
	if d.logLock != nil {
		_ = d.logLock.Close() // nothing was written to either file
	}
	_ = d.lock.Close()
}

func (d *directory) path(names ...string) string {
	return filepath.Join(d.root, filepath.Join(names...))
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// oldNode is the node.json of 0.1.
type oldNode struct {
	ID        string `json:"id"`
	Name      string `json:"name"`
	ClusterID string `json:"cluster_id"`
	LogStore  string `json:"log_store"`
}

// openOldNode keeps the old node from starting, and creates an empty work directory.
func (d *directory) openOldNode() (node oldNode, err error) {
	root, err := d.lock.Stat()
	if err != nil {
		return node, err
	}
	for _, name := range []string{"log", "state"} {
		info, err := os.Lstat(d.path(name))
		if err != nil {
			return node, fmt.Errorf("the old data is incomplete (%w): restore the directory from a copy, or migrate with the positions of the other nodes", err)
		}
		if !info.IsDir() || info.Sys().(*syscall.Stat_t).Dev != root.Sys().(*syscall.Stat_t).Dev {
			return node, fmt.Errorf("%s is a link or on another file system: copy the data directory with \"cp -aL\", and migrate the copy", d.path(name))
		}
	}
	if d.logLock, err = logstore.Lock(d.path("log")); err != nil {
		if _, aboutFile := errors.AsType[*fs.PathError](err); aboutFile {
			return node, err
		}
		return node, fmt.Errorf("the node of %s is running: stop all nodes of the cluster, and keep them from restarting", d.root)
	}
	b, err := os.ReadFile(d.path(nodeFile))
	if err != nil {
		return node, err
	}
	return node, errors.Join(json.Unmarshal(b, &node), os.RemoveAll(d.path(workDir)), os.Mkdir(d.path(workDir), 0o700))
}

// begin replaces node.json by the marker. The secrets stay, and the old directory gets copies.
func (d *directory) begin() error {
	if err := errors.Join(os.RemoveAll(d.path(workDir, "copy")), os.Mkdir(d.path(workDir, "old"), 0o700)); err != nil {
		return err
	}
	for _, name := range []string{nodeFile, "join-token", "admin-password"} {
		if !exists(d.path(name)) {
			continue
		}
		b, err := os.ReadFile(d.path(name))
		if err == nil {
			err = cluster.WriteFile(d.path(workDir, "old", name), b)
		}
		if err != nil {
			return err
		}
	}
	if err := cluster.WriteFile(d.path(workDir, "marker"), []byte(cluster.MigrationMarker)); err != nil {
		return err
	}
	if err := errors.Join(d.keepOwner(), logstore.SyncDir(d.root)); err != nil {
		return err
	}
	return d.move(d.path(workDir, "marker"), d.path(nodeFile))
}

// keepOwner gives the new files to the user of the node, if root migrates.
func (d *directory) keepOwner() error {
	info, err := os.Stat(d.path(nodeFile))
	if err != nil || os.Geteuid() != 0 {
		return err
	}
	owner := info.Sys().(*syscall.Stat_t)
	return filepath.WalkDir(d.path(workDir), func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Lchown(path, int(owner.Uid), int(owner.Gid))
	})
}

// finish moves the old files out and the new ones in. It skips what an earlier call has done. Files of the operator stay.
func (d *directory) finish() error {
	if cluster.CheckDirectory(d.root) != nil && !exists(d.path(workDir, "new", nodeFile)) {
		return fmt.Errorf("%s has lost the new files, and must be restored from a copy", d.path(workDir))
	}
	var moves [][2]string
	if exists(d.path(workDir, "old")) {
		for _, name := range []string{"log", "state", "tls", "members.json", "founding", "local-secret"} {
			moves = append(moves, [2]string{d.path(name), d.path(workDir, "old", name)})
		}
		moves = append(moves, [2]string{d.path(workDir, "old"), d.path(oldDir)})
	}
	for _, name := range []string{"log", "state", nodeFile} {
		moves = append(moves, [2]string{d.path(workDir, "new", name), d.path(name)})
	}
	for _, m := range moves {
		if err := d.move(m[0], m[1]); err != nil {
			return err
		}
	}
	return os.RemoveAll(d.path(workDir))
}

// move renames a file durably, if it exists.
func (d *directory) move(from, to string) error {
	if !exists(from) {
		return nil
	}
	if err := os.Rename(from, to); err != nil {
		return err
	}
	d.renamed()
	return errors.Join(logstore.SyncDir(filepath.Dir(to)), logstore.SyncDir(filepath.Dir(from)))
}
