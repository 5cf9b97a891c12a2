package fault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// backup downloads a backup during the load and restores it. The history checks the messages of the
// restored cluster.
type backup struct{ kind }

func newBackup() Fault {
	return backup{kind{name: "backup", description: "a backup is taken through any node and restored as a new cluster", maxOutage: defaultMaxOutage}}
}

// Inject implements Fault.
func (f backup) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	dir, err := os.MkdirTemp(s.Cluster.Dir, "backup-")
	if err != nil {
		return Evidence{}, err
	}
	source, file := s.Cluster.Nodes[s.Random.IntN(len(s.Cluster.Nodes))], filepath.Join(dir, "cluster.fqb")
	e, err = s.inject(ctx, func() error { return download(ctx, source, file) })
	if err != nil {
		return e, err
	}
	taken := history.Span{Start: e.At, End: e.injected}
	if err := s.outageFrom(ctx, &e, f.maxOutage, e.injected, e.injected); err != nil {
		return e, err
	}
	messages, err := s.restore(ctx, source, dir, file, taken)
	if err != nil {
		return e, fmt.Errorf("restore the backup in %s: %w", dir, err)
	}
	e.Details = fmt.Sprintf("%s sent a backup in %s with %d requests in flight, and the restored cluster has %d messages",
		source.Name, taken.End.Sub(taken.Start).Round(time.Millisecond), e.InFlight, messages)
	return e, os.RemoveAll(dir)
}

func download(ctx context.Context, from *nodes.Node, path string) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(backUp(ctx, from, file), file.Close())
}

// backUp retries while the node is unavailable, because it can still lag after an earlier fault.
func backUp(ctx context.Context, from *nodes.Node, to io.Writer) error {
	return nodes.Until(ctx, nodes.Timeout, from.Name+" sends a backup", func() error {
		err := admin.New(from.API()).Backup(ctx, to, false)
		if e, ok := errors.AsType[*client.Error](err); err == nil || ok && e.Status == http.StatusServiceUnavailable {
			return err
		}
		return nodes.Permanent(err)
	})
}

// restore starts a cluster of one node from a backup, records its messages and stops it.
func (s *Scene) restore(ctx context.Context, source *nodes.Node, dir, file string, taken history.Span) (messages int, err error) {
	c, err := nodes.New(s.Cluster.Binary, dir, 1)
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	n := c.Nodes[0]
	n.Binary = source.Binary
	if _, err := restoreInto(ctx, c, file, "--paused=false"); err != nil {
		return 0, err
	}
	if err := c.Open(ctx); err != nil {
		return 0, err
	}
	return s.Load.TakeInventory(ctx, n.API(), history.Inventory{Span: taken})
}

// restoreInto writes the data directory of the first node of a cluster, and returns the output of the command.
func restoreInto(ctx context.Context, c *nodes.Cluster, source string, flags ...string) (output string, err error) {
	n := c.Nodes[0]
	args := append([]string{"restore", source, "--data-dir", n.DataDir, "--node-name", n.Name}, flags...)
	restore := exec.CommandContext(ctx, cmp.Or(n.Binary, c.Binary), args...)
	restore.Env = append(os.Environ(), nodes.Environment()...)
	if err := n.StartCommand(restore); err != nil {
		return "", err
	}
	if code, err := n.Process().Wait(ctx); err != nil || code != 0 {
		return "", errors.Join(err, fmt.Errorf("exit code %d: %s", code, n.Process().LastOutput()))
	}
	return n.Process().Output(), nil
}
