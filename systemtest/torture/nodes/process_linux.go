package nodes

import "syscall"

// DiesWithParent makes the kernel kill a child process when this one exits.
func DiesWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
