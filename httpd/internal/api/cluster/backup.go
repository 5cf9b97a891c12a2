package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// downloadChunk is the part of a backup that must be sent within Limits.Download, because a backup
// keeps old files on the disk of the node.
const downloadChunk = 16 << 20

var backupRight = &fsmpb.Right{Verb: fsmpb.Verb_BACKUP}

// DownloadBackup returns a backup of this node's state. It includes every write that was confirmed
// before the request, except with consistency=stale, which needs no leader.
func (h *Handlers) DownloadBackup(ctx context.Context, r *api.Request) (any, error) {
	p, err := r.Parameters("consistency")
	if err != nil {
		return nil, err
	}
	read, err := r.Reader(p)
	if err != nil {
		return nil, err
	}
	authorize := r.Caller.Authorize
	if p.Get("consistency") == api.Stale {
		authorize = r.Caller.AuthorizeWithoutLeader
	}
	if err := authorize(ctx, backupRight, "backup", ""); err != nil {
		return nil, err
	}
	allowed, err := read(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckBackup{CheckBackup: &fsmpb.CheckBackup{}}})
	if err != nil {
		return nil, err
	}
	b, err := h.Node.Backup(ctx, allowed.GetApplied())
	if err != nil {
		return nil, err
	}
	return Download{b}, nil
}

// Download is a response that is too large for the memory of the node.
type Download struct{ backup.Stream }

// Send writes the response. If the client is too slow, the connection closes before the end.
func (d Download) Send(w http.ResponseWriter, isHead bool, limit time.Duration) (err error) {
	defer func() { err = errors.Join(err, d.Close()) }()
	w.Header()["Content-Type"] = []string{"application/octet-stream"}
	w.Header()["Content-Length"] = []string{strconv.FormatInt(d.Size, 10)}
	w.WriteHeader(http.StatusOK)
	if isHead {
		return nil
	}
	for left := d.Size; left > 0; left -= downloadChunk {
		err = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(limit))
		if err != nil && !errors.Is(err, http.ErrNotSupported) {
			return fmt.Errorf("connection deadline: %w", err)
		}
		if _, err = io.CopyN(w, d, min(left, downloadChunk)); err != nil {
			return fmt.Errorf("the client does not have the whole backup: %w", err)
		}
	}
	return nil
}
