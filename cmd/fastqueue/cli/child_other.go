//go:build !linux

package cli

import "syscall"

// ChildAttributes keeps Ctrl-C for the parent, which passes it on.
func ChildAttributes() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
