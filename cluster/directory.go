package cluster

import (
	"bytes"
	"crypto/ed25519"
	"encoding/json" // v2 would change the stored text of node.json and members.json
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/cluster/transport"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// directoryFormat is the version of the data directory. Nodes reject other versions.
const directoryFormat = 1

// directory is the content of node.json, which identifies the node. It is written when the node
// joins a cluster, and again when its log gets a marker. The data directory holds:
//
//	node.json       this record
//	log/            the Raft log, term and vote
//	state/          the state machine
//	members.json    the members that this node knows (see access.go), needed before the log is applied
//	history         the samples of the charts (see history_file.go). The node also starts without it
//	founding        the initial command of a new cluster, until it is applied
//	cluster-address, is-copy     find and mark the copy of a running node (see twin.go)
//	move.json                    the node's former addresses, until all members know the new one, or that all have moved (see move.go)
//	join-token, admin-password   secrets from the first start, mode 0600
//	http-address, login.json     for commands on this machine
type directory struct {
	Format    int    `json:"format"`
	ID        string `json:"id"` // see transport.NodeID
	Name      string `json:"name"`
	Key       []byte `json:"key"` // seed of the private key (Ed25519)
	ClusterID string `json:"cluster_id"`
	Checksum  uint32 `json:"checksum"` // of both IDs and the role
	LogStore  string `json:"log_store"`
	Standby   bool   `json:"standby,omitempty"`

	// LogHasMarker reveals the loss of the whole log. Releases without a marker ignore the field.
	LogHasMarker bool `json:"log_has_marker,omitempty"`
}

const (
	directoryFile = "node.json"
	membersFile   = "members.json"
	historyFile   = "history"
	bootstrapFile = "founding"
	logDir        = "log"
	stateDir      = "state"
)

// newDirectory generates a new key and so a new node ID. A node that lost its directory has forgotten its votes and must not
// vote under its old ID.
func newDirectory(name, logStore string) directory {
	d := directory{Format: directoryFormat, Name: name, Key: randomBytes(ed25519.SeedSize), LogStore: logStore}
	d.ID = transport.NodeID(name, d.privateKey())
	return d
}

func (d directory) checksum() uint32 {
	text := d.ID + " " + d.ClusterID
	if d.Standby { // so that versions without standbys reject the file
		text += " standby"
	}
	return crc32.ChecksumIEEE([]byte(text))
}

func (d directory) privateKey() ed25519.PrivateKey { return ed25519.NewKeyFromSeed(d.Key) }

// readDirectory reads node.json. ok is false if the node has not joined a cluster.
func readDirectory(dir string) (d directory, ok bool, err error) {
	path := filepath.Join(dir, directoryFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return d, false, nil
	}
	if err != nil {
		return d, false, fmt.Errorf("read data directory: %w", err)
	}
	if err := checkFormat(dir, b); err != nil {
		return d, false, err
	}
	if err := json.Unmarshal(b, &d); err != nil {
		return d, false, fmt.Errorf("%s is damaged (%w). %s", path, err, identityAdvice(dir))
	}
	if d.Format != directoryFormat || len(d.Key) != ed25519.SeedSize || d.ID != transport.NodeID(d.Name, d.privateKey()) ||
		d.ClusterID == "" || d.Checksum != d.checksum() {
		return d, false, fmt.Errorf("%s is damaged (it does not say who the node is). %s", path, identityAdvice(dir))
	}
	return d, true, nil
}

// checkFormat returns an error if node.json is that of another version, whose other fields can have any type.
func checkFormat(dir string, content []byte) error {
	var d struct {
		Format                 int
		Incarnation, Migration any // only in the files of 0.1 and of an unfinished migration from it
	}
	switch err := json.Unmarshal(content, &d); {
	case err != nil: // damaged
	case d.Format != 0 && d.Format != directoryFormat:
		return fmt.Errorf("%s has format %d and this version reads format %d: run the version that wrote it",
			filepath.Join(dir, directoryFile), d.Format, directoryFormat)
	case d.Incarnation != nil:
		return fmt.Errorf("%s has the data of FastQueue 0.1, which needs a migration through 0.7. Keep the directory, stop all nodes, "+
			"and run \"scripts/migrate/run.sh %[1]s\" in a clone of FastQueue. docs/upgrading.md has the steps", dir)
	case d.Migration != nil:
		return fmt.Errorf("%s has an unfinished migration: run \"scripts/migrate/run.sh %[1]s\" again", dir)
	}
	return nil
}

// CheckDirectory returns an error if the node.json of a directory is damaged or belongs to another version.
func CheckDirectory(dir string) error {
	_, _, err := readDirectory(dir)
	return err
}

// checkState rejects a state before the log and the state are opened, which writes to both.
func (n *Node) checkState() error {
	lock, err := logstore.Lock(filepath.Join(n.config.DataDir, logDir))
	if err == nil {
		defer lock.Close()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("open log: %w", err)
	}
	err = fsm.Check(filepath.Join(n.config.DataDir, stateDir), fsm.Options{Logger: n.config.Logger.Named("state"), Fatal: n.exitAfter, Memory: n.config.Memory})
	return withUpgradeSteps(err, oldStateSteps, n.config.DataDir)
}

// rejectRemains rejects a directory with a log or a state but without node.json. No crash leaves
// that behind, because node.json is written first.
func rejectRemains(dir string) error {
	for _, name := range []string{logDir, stateDir} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return fmt.Errorf("%s holds %s of a member but no %s. %s", dir, name, directoryFile, identityAdvice(dir))
		}
	}
	return nil
}

func (d directory) write(dir string) error {
	d.Checksum = d.checksum()
	b, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return fmt.Errorf("encode data directory: %w", err)
	}
	return WriteFile(filepath.Join(dir, directoryFile), append(b, '\n'))
}

func (n *Node) recordMarker() error {
	d := n.directory
	d.LogHasMarker = true
	return d.write(n.config.DataDir)
}

// membersRecord is the content of members.json.
type membersRecord struct {
	Admitted uint64                   `json:"admitted"` // see Node.admitted
	Members  map[string]*fsmpb.Member `json:"members"`
}

// saveAddresses writes members.json. Only one goroutine may call it at a time.
func (n *Node) saveAddresses() {
	n.mu.Lock()
	b, err := json.MarshalIndent(membersRecord{n.admitted, n.addresses}, "", "  ")
	n.mu.Unlock()
	if err == nil {
		err = WriteFile(filepath.Join(n.config.DataDir, membersFile), append(b, '\n'))
	}
	if err != nil {
		n.config.Exit(ExitStorage, storageAdvice(n.config.DataDir, fmt.Errorf("the addresses of the members can't be written: %w", err)))
	}
}

// loadAddresses reads members.json. After a restart of all nodes, the recorded addresses may be
// missing in the state, and the log is not applied before a leader exists.
func (n *Node) loadAddresses() error {
	path := filepath.Join(n.config.DataDir, membersFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("read addresses of members: %w", err)
	}
	var read membersRecord
	decoder := json.NewDecoder(bytes.NewReader(b))
	decoder.DisallowUnknownFields()
	err = decoder.Decode(&read)
	for id, m := range read.Members {
		if id == "" || m.GetId() != id {
			err = errors.Join(err, fmt.Errorf("%q is not a member's record", id))
		}
	}
	if err != nil {
		return fmt.Errorf("%s is damaged (%w): delete it if the other members run, and start again", path, err)
	}
	n.mu.Lock() // requests and metrics may already read it
	n.admitted = read.Admitted
	maps.Copy(n.addresses, read.Members)
	n.mu.Unlock()
	return nil
}

// WriteFile writes a file with mode 0600. After a crash, the file is either complete or absent.
func WriteFile(path string, data []byte) error {
	temp, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+"-*")
	if err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	_, err = temp.Write(data)
	err = errors.Join(err, temp.Sync(), temp.Close())
	if err == nil {
		err = os.Rename(temp.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", path, errors.Join(err, os.Remove(temp.Name())))
	}
	return logstore.SyncDir(filepath.Dir(path))
}

// makeDirectory creates a directory and its parents durably. If a power loss removed the name of a
// data directory, the next start could bootstrap another cluster.
func makeDirectory(dir string) error {
	above := filepath.Dir(dir)
	if _, err := os.Stat(above); errors.Is(err, fs.ErrNotExist) {
		if err := makeDirectory(above); err != nil {
			return err
		}
	}
	err := os.Mkdir(dir, 0o700)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	found := err != nil
	err = logstore.SyncDir(above) // also for an existing directory: an earlier start may have crashed before this
	if found && errors.Is(err, fs.ErrPermission) {
		return nil // created by another user; this process cannot open its parent
	}
	return err
}

// removeFile deletes a file durably.
func removeFile(path string) error {
	if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("remove file: %w", err)
	}
	return logstore.SyncDir(filepath.Dir(path))
}
