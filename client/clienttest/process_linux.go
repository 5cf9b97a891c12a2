package clienttest

import (
	"os/exec"
	"syscall"
)

// endWithParent kills the node if the test ends without its cleanup, as after the timeout of go test.
func endWithParent(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
