// Package archive keeps backups in a directory or in an S3 bucket, and encrypts them. The name of a scheduled backup has its planned
// time and its cluster, so nodes with the same schedule see each other's backups, and clusters can share an archive.
package archive

import (
	"cmp"
	"context"
	"io"
	"regexp"
	"slices"
	"time"

	"github.com/fastqueue/fastqueue/fsm/store"
)

// Archive is a place for backups. A backup is either complete or missing.
type Archive interface {
	// Sizes returns the bytes of each file, by name.
	Sizes(ctx context.Context) (map[string]int64, error)
	// Write stores a backup.
	Write(ctx context.Context, b Backup, content io.Reader) error
	// Open returns a file.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// Remove deletes a file, unless another node has done it.
	Remove(ctx context.Context, name string) error
}

// Backup describes a scheduled backup.
type Backup struct {
	Name      string    `json:"name"`
	Planned   time.Time `json:"time"`
	ClusterID string    `json:"cluster_id"` // empty if unknown
	Encrypted bool      `json:"encrypted"`
	Size      int64     `json:"size_bytes"`
}

// The endings of the names of backups. An encrypted one has both.
const (
	Suffix          = ".fqb"
	EncryptedSuffix = ".age"
)

const timeLayout = "2006-01-02T15-04-05Z"

// backupName matches TIME-CLUSTER.fqb, TIME-CLUSTER.fqb.age, and TIME.fqb as 0.2 writes it.
var backupName = regexp.MustCompile(`^([0-9T-]+Z)(?:-([0-9A-Za-z]+)\.fqb(\.age)?|\.fqb)$`)

// NewBackup describes a backup of size bytes that is not stored yet.
func NewBackup(clusterID string, planned time.Time, encrypted bool, size int64) Backup {
	name := planned.UTC().Format(timeLayout) + "-" + clusterID + Suffix
	if encrypted {
		name += EncryptedSuffix
	}
	return Backup{Name: name, Planned: planned.UTC(), ClusterID: clusterID, Encrypted: encrypted, Size: size}
}

// parseName returns what a name says. ok is false if it is not that of a scheduled backup.
func parseName(name string) (b Backup, ok bool) {
	parts := backupName.FindStringSubmatch(name)
	if parts == nil {
		return b, false
	}
	planned, err := time.Parse(timeLayout, parts[1])
	return Backup{Name: name, Planned: planned, ClusterID: parts[2], Encrypted: parts[3] != ""}, err == nil
}

// List returns the scheduled backups of all clusters, from oldest to newest. It ignores other files.
func List(ctx context.Context, a Archive) ([]Backup, error) {
	sizes, err := a.Sizes(ctx)
	if err != nil {
		return nil, err
	}
	backups := []Backup{}
	for name, size := range sizes {
		b, ok := parseName(name)
		if !ok {
			continue
		}
		if b.ClusterID == "" {
			b.ClusterID = clusterOf(ctx, a, name)
		}
		b.Size = size
		backups = append(backups, b)
	}
	slices.SortFunc(backups, func(a, b Backup) int { return cmp.Or(a.Planned.Compare(b.Planned), cmp.Compare(a.Name, b.Name)) })
	return backups, nil
}

// clusterOf reads the cluster from the head of a backup. One that cannot be read belongs to no cluster, so no node deletes it.
func clusterOf(ctx context.Context, a Archive, name string) string {
	r, err := a.Open(ctx, name)
	if err != nil {
		return ""
	}
	defer r.Close()
	m, err := store.ReadManifest(r)
	if err != nil {
		return ""
	}
	return m.Backup.ClusterId
}
