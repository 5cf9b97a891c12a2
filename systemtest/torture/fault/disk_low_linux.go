package fault

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/faultfs"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	lowDiskSize    = 8 << 30 // between two injections. Only the files take memory
	lowDiskReserve = 256 << 20
	lowDiskRoom    = 128 << 20 // above the reserve, for the messages of the fault
	// After fillTime, the disks shrink to lowDiskRest of free space, because a busy machine sends too slowly. While there are finished
	// jobs, the cluster rejects sends only below half of the reserve.
	fillTime    = 45 * time.Second
	lowDiskRest = lowDiskReserve * 3 / 8
	// spaceReturn is the time limit for sends to work again after the deletion.
	spaceReturn = time.Minute

	fillerQueue = "disk-filler"
	fillerBytes = 150_000 // of each message, before it is encoded
)

// diskLow fills a majority of the disks with messages. The cluster must reject sends, but nothing else, and accept them again
// when the messages are deleted.
type diskLow struct{ diskFault }

// Prepare implements Preparer. It puts each disk on a tmpfs, whose size can change.
func (f diskLow) Prepare(ctx context.Context, s *Scene) (release func() error, err error) {
	if _, err := f.disks.Prepare(ctx, s); err != nil {
		return f.close, err
	}
	var mounted []string
	release = func() error {
		err := f.close()
		for _, dir := range mounted {
			err = errors.Join(err, unmountKeepingFiles(dir))
		}
		return err
	}
	for n, disk := range f.of {
		dir := filepath.Dir(disk.Backing())
		if err := disk.Close(); err != nil {
			return release, err
		}
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", lowDiskSize)); err != nil {
			return release, fmt.Errorf("mount tmpfs on %s: %w", dir, err)
		}
		mounted = append(mounted, dir)
		if disk, err = faultfs.Open(dir, faultfs.Options{}); err != nil {
			return release, err
		}
		f.of[n], n.Flags = disk, append(n.Flags[:len(n.Flags):len(n.Flags)], fmt.Sprintf("--disk-reserve=%dMiB", lowDiskReserve>>20))
	}
	return release, nil
}

// unmountKeepingFiles leaves the files in dir, for a round that has failed. The unmount is lazy, because a file can still be open.
func unmountKeepingFiles(dir string) error {
	kept := dir + "-kept"
	if err := errors.Join(os.CopyFS(kept, os.DirFS(dir)), syscall.Unmount(dir, syscall.MNT_DETACH)); err != nil {
		return fmt.Errorf("unmount %s: %w", dir, err)
	}
	return errors.Join(os.RemoveAll(dir), os.Rename(kept, dir))
}

// Inject implements Fault.
func (f diskLow) Inject(ctx context.Context, s *Scene) (e Evidence, err error) {
	all := s.Cluster.Nodes
	from := s.Random.IntN(len(all))
	api := all[from].API()
	var low []*nodes.Node
	for i := range len(all)/2 + 1 {
		low = append(low, all[(from+i)%len(all)])
	}
	if err := s.Cluster.CreateQueue(ctx, fillerQueue, client.QueueSettings{VisibilityTimeout: 60}); err != nil {
		return e, err
	}
	grow := func() error { return f.resize(low, func(uint64) uint64 { return lowDiskSize }) }
	defer func() { err = errors.Join(err, grow()) }()
	e, err = s.inject(ctx, func() error {
		return f.resize(low, func(used uint64) uint64 { return used + lowDiskReserve + lowDiskRoom })
	})
	if err != nil {
		return e, err
	}
	shrunk := false
	sent, err := sendUntilRejected(ctx, api, func() error {
		if shrunk || time.Since(e.At) < fillTime {
			return nil
		}
		shrunk = true
		return f.resize(low, func(used uint64) uint64 { return used + lowDiskRest })
	})
	if err != nil {
		return e, err
	}
	rejected := time.Now()
	e.Details = fmt.Sprintf("%d messages filled %d of %d disks in %s", sent, len(low), len(all), rejected.Sub(e.At).Round(time.Millisecond))
	if _, err := api.Receive(ctx, fillerQueue, client.ReceiveOptions{}); err != nil {
		return e, fmt.Errorf("receive: %w", err)
	}
	if err := api.DeleteQueue(ctx, fillerQueue); err != nil {
		return e, fmt.Errorf("delete the queue: %w", err)
	}
	if shrunk { // the deletion cannot return that space
		e.Details += ", after the disks had shrunk"
		if err := grow(); err != nil {
			return e, err
		}
	}
	return e, s.outageFrom(ctx, &e, spaceReturn, rejected, time.Now())
}

// resize sets the size of the nodes' file systems, which can depend on the bytes that are used.
func (f diskLow) resize(low []*nodes.Node, size func(used uint64) uint64) error {
	for _, n := range low {
		dir := filepath.Dir(f.of[n].Backing())
		var now syscall.Statfs_t
		if err := syscall.Statfs(dir, &now); err != nil {
			return fmt.Errorf("size of %s: %w", dir, err)
		}
		option := fmt.Sprint("size=", size((now.Blocks-now.Bfree)*uint64(now.Bsize)))
		if err := syscall.Mount("", dir, "", syscall.MS_REMOUNT, option); err != nil {
			return fmt.Errorf("resize %s: %w", dir, err)
		}
	}
	return nil
}

// sendUntilRejected sends messages that cannot be compressed, until the disks are low. It calls before ahead of each one.
func sendUntilRejected(ctx context.Context, api *client.Client, before func() error) (sent int, err error) {
	random := make([]byte, fillerBytes)
	err = nodes.Until(ctx, nodes.CatchUpTimeout, "sends are rejected", func() error {
		if err := before(); err != nil {
			return nodes.Permanent(err)
		}
		rand.Read(random)
		_, err := api.Send(ctx, fillerQueue, client.Message{Body: base64.StdEncoding.EncodeToString(random)})
		if err == nil {
			sent++
			return fmt.Errorf("%d messages were accepted", sent)
		}
		if rejection, ok := errors.AsType[*client.Error](err); ok && rejection.Status == http.StatusInsufficientStorage {
			return nil
		}
		return err
	})
	return sent, err
}
