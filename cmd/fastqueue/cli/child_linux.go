package cli

import "syscall"

// ChildAttributes has the kernel end a child when its parent dies, and keeps Ctrl-C for the parent,
// which passes it on.
func ChildAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM, Setpgid: true}
}
