package archive

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/fastqueue/fastqueue/cluster/logstore"
)

// partSuffix is that of backups that are not complete.
const partSuffix = ".partial-"

// Directory is an archive in a local directory.
type Directory string

// Sizes implements Archive. It creates the directory if it does not exist.
func (d Directory) Sizes(context.Context) (map[string]int64, error) {
	if err := os.MkdirAll(string(d), 0o700); err != nil {
		return nil, fmt.Errorf("create directory for backups: %w", err)
	}
	files, err := os.ReadDir(string(d))
	if err != nil {
		return nil, fmt.Errorf("list backups: %w", err)
	}
	sizes := map[string]int64{}
	for _, f := range files {
		info, err := os.Stat(d.path(f.Name()))
		if err == nil && !info.IsDir() { // another node may just have deleted it
			sizes[f.Name()] = info.Size()
		}
	}
	return sizes, nil
}

// Write implements Archive. Other nodes may write the same backup at the same time.
func (d Directory) Write(ctx context.Context, b Backup, content io.Reader) error {
	if err := d.removeParts(ctx, b); err != nil {
		return fmt.Errorf("remove incomplete backups: %w", err)
	}
	path := d.path(b.Name)
	return WriteFile(path, path+partSuffix+rand.Text(), func(w io.Writer) error {
		n, err := io.Copy(w, content)
		if err == nil && n != b.Size {
			err = fmt.Errorf("the backup has %d of %d bytes", n, b.Size)
		}
		return err
	})
}

// removeParts deletes what crashes have left of earlier backups of the same cluster.
func (d Directory) removeParts(ctx context.Context, next Backup) error {
	files, err := d.Sizes(ctx)
	for file := range files {
		name, _, isPart := strings.Cut(file, partSuffix)
		if b, ok := parseName(name); isPart && ok && b.ClusterID == next.ClusterID && b.Planned.Before(next.Planned) {
			err = errors.Join(err, d.Remove(ctx, file))
		}
	}
	return err
}

// WriteFile writes a file under the name part and renames it when it is complete.
func WriteFile(path, part string, write func(io.Writer) error) error {
	f, err := os.OpenFile(part, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = write(f)
	if err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(part, path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(part))
	}
	return logstore.SyncDir(filepath.Dir(path))
}

// Open implements Archive.
func (d Directory) Open(_ context.Context, name string) (io.ReadCloser, error) {
	return os.Open(d.path(name))
}

// Remove implements Archive.
func (d Directory) Remove(_ context.Context, name string) error {
	if err := os.Remove(d.path(name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

func (d Directory) path(name string) string { return filepath.Join(string(d), name) }
