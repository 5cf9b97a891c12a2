package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/fastqueue/fastqueue/client/internal/apicall"
)

const (
	// backupStall is how long a download may make no progress.
	backupStall = time.Minute
	// backupTime is the longest time for a download.
	backupTime = 7 * 24 * time.Hour
)

var errBackupStalled = fmt.Errorf("the node has sent nothing for %s", backupStall)

// Backup writes a backup of the whole cluster to w. It includes every write that succeeded before.
// With stale, it is the state of one node and needs no leader. After an error, w may have a part of
// the backup. Store it like a password: it has all messages, the hashes of all passwords, and
// the SQS credentials of API keys.
func (c *Client) Backup(ctx context.Context, w io.Writer, stale bool) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stall := time.AfterFunc(backupStall, func() { cancel(errBackupStalled) })
	defer stall.Stop()
	path := "/backup"
	if stale {
		path += "?consistency=stale"
	}
	read := func(body io.Reader) error {
		if _, err := io.Copy(w, watchedReader{body, stall}); err != nil {
			return fmt.Errorf("the backup is incomplete: %w", err)
		}
		return nil
	}
	err := c.sender.Do(ctx, apicall.Request{
		Method: http.MethodGet, Path: path, Repeatable: true, Wait: backupTime, Read: read,
	})
	if err != nil && errors.Is(context.Cause(ctx), errBackupStalled) {
		return errBackupStalled
	}
	return err
}

// watchedReader restarts a timer whenever it reads something.
type watchedReader struct {
	io.Reader
	stall *time.Timer
}

func (r watchedReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	r.stall.Reset(backupStall)
	return n, err
}
