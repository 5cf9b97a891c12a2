package logstore

import (
	"errors"
	"syscall"

	"github.com/hashicorp/raft-wal/types"
)

// syncData is Sync without the time of the last change, for which the file system would also have to commit its journal.
func syncData(file types.WritableFile) error {
	system, ok := file.(syscall.Conn)
	if !ok {
		return file.Sync()
	}
	raw, err := system.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	err = raw.Control(func(fd uintptr) {
		for failed = syscall.EINTR; failed == syscall.EINTR; {
			failed = syscall.Fdatasync(int(fd))
		}
	})
	return errors.Join(err, failed)
}
