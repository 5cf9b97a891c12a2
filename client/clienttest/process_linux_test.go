package clienttest

import (
	"io"
	"os/exec"
	"runtime"
	"sync"
	"testing"
)

// Linux kills a process with Pdeathsig when the thread that has started it ends. So a node must leave its thread running.
func TestNodeSparesTheOtherProcessesOfItsTest(t *testing.T) {
	const threads = 64 // so that the node gets one of them
	others, inputs := make([]*exec.Cmd, threads), make([]io.WriteCloser, threads)
	var started, unlocked sync.WaitGroup
	started.Add(threads)
	for i := range others {
		unlocked.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			others[i] = exec.CommandContext(t.Context(), "cat")
			endWithParent(others[i])
			var err error
			if inputs[i], err = others[i].StdinPipe(); err == nil {
				err = others[i].Start()
			}
			if err != nil {
				t.Error(err)
			}
			started.Done()
			started.Wait()
		})
	}
	if unlocked.Wait(); t.Failed() {
		return
	}
	for range 3 {
		t.Run("node", func(t *testing.T) { Start(t) })
	}
	for i, other := range others {
		_ = inputs[i].Close() // Wait reports the outcome
		if err := other.Wait(); err != nil {
			t.Errorf("another process has ended with: %v", err)
		}
	}
}
