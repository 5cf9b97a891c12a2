//go:build !linux

package nodes

import "syscall"

// DiesWithParent does nothing outside Linux, so callers must kill their child processes.
func DiesWithParent() *syscall.SysProcAttr { return nil }
