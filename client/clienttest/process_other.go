//go:build !linux

package clienttest

import "os/exec"

// endWithParent does nothing, because only Linux can do this.
func endWithParent(*exec.Cmd) {}
