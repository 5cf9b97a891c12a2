package cli

import (
	"os"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/internal/logbuffer"
)

// exitPatience is how long the last lines may delay the end of the process.
const exitPatience = time.Second

// The standard streams of a process that runs for long.
var (
	BufferedStdout = &logbuffer.Buffer{To: os.Stdout}
	bufferedStderr = &logbuffer.Buffer{To: os.Stderr}
	isLogBuffered  atomic.Bool
)

// BufferedStderr returns standard error for the log of a process that runs for long.
func BufferedStderr() *logbuffer.Buffer {
	isLogBuffered.Store(true)
	return bufferedStderr
}

// BufferErrors keeps a blocked log collector from stopping a command that runs for long. A terminal
// stays unbuffered, because only its user can block it.
func BufferErrors(c *cobra.Command) {
	if c.ErrOrStderr() == bufferedStderr.To {
		c.SetErr(BufferedStderr())
	}
}

// FlushLog gives the last lines a second to reach standard error.
func FlushLog() { bufferedStderr.Flush(exitPatience) }

// BeginExit writes the last lines of a process that has used BufferedStderr. From then on, the process
// exits with the code within two seconds, even if it hangs while it prints its error.
func BeginExit(code int) {
	if isLogBuffered.Load() {
		FlushLog()
		time.AfterFunc(exitPatience, func() { Exit(code) })
	}
}
