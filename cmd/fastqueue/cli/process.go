package cli

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// hurryLimit is the time that a command has to clean up after the second signal. A third one ends
// the process at once.
const hurryLimit = 3 * time.Second

// sameStopTime is the time in which further signals belong to the same stop. For example, timeout(1) signals its child and then its
// whole process group.
const sameStopTime = 300 * time.Millisecond

// hurry tells a command that a second stop signal has arrived.
type hurry struct {
	asked   chan struct{} // closed by the signal
	awaited atomic.Bool   // a command must clean up before the process ends
}

type hurryKey struct{}

// IgnoreHangup keeps a server running after SIGHUP. Hooks for certificates and log rotation send that signal, and systemd
// would take the exit for a clean one, and not restart the server.
func IgnoreHangup() { signal.Ignore(syscall.SIGHUP) }

// UntilStopped returns a context that ends with the first signal. The second signal ends the
// process: at once, or after hurryLimit if the command has called hurried.
func UntilStopped(signals <-chan os.Signal, exit func(code int)) context.Context {
	ctx, stop := context.WithCancel(context.Background())
	h := &hurry{asked: make(chan struct{})}
	go func() {
		<-signals
		stop()
		awaitNextStop(signals, nil)
		close(h.asked)
		if h.awaited.Load() {
			awaitNextStop(signals, time.After(hurryLimit))
		}
		exit(ExitFailed)
	}()
	return context.WithValue(ctx, hurryKey{}, h)
}

// awaitNextStop waits for a signal that does not repeat the one that has just arrived, or for a timeout.
func awaitNextStop(signals <-chan os.Signal, timeout <-chan time.Time) {
	for last := time.Now(); ; {
		select {
		case <-signals:
			if time.Since(last) >= sameStopTime {
				return
			}
		case <-timeout:
			return
		}
	}
}

// Hurried returns a channel that the second signal closes. The caller then has hurryLimit to stop
// its child processes.
func Hurried(ctx context.Context) <-chan struct{} {
	h, ok := ctx.Value(hurryKey{}).(*hurry)
	if !ok {
		return nil // a command that gets no signals
	}
	h.awaited.Store(true)
	return h.asked
}

// FollowPause is the pause after a failed request of --follow, and between two looks at the audit trail.
const FollowPause = time.Second

// KeepFollowing repeats a step until the user stops the program. It prints temporary errors, such as an
// election, and continues.
func KeepFollowing(c *cobra.Command, step func() error) error {
	BufferErrors(c)
	ctx := c.Context()
	for ctx.Err() == nil {
		err := step()
		if err == nil || ctx.Err() != nil {
			continue
		}
		if code := ExitCode(err); code != ExitUnavailable && code != ExitUnknown {
			return err
		}
		c.PrintErrln("fastqueue:", err)
		_ = PauseFor(ctx, FollowPause) // the loop ends with ctx
	}
	return nil
}

// PauseFor waits for a time, or returns an error when ctx ends.
func PauseFor(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Stoppable calls a function that reads the files of a command, which can take long or wait for a
// pipe. After a stop signal, the function has only a moment to finish.
func Stoppable[T any](ctx context.Context, read func() (T, error)) (none T, _ error) {
	var result T
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		result, err = read()
	}()
	select {
	case <-done:
		return result, err
	case <-ctx.Done():
	}
	select {
	case <-done:
		return result, err
	case <-time.After(sameStopTime):
		return none, errors.New("stopped while reading a file")
	}
}

// UnlessStopped returns nil if the process was stopped before the node was a member, and err
// otherwise.
func UnlessStopped(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return nil
	}
	return err
}

// Exit ends the process at once.
func Exit(code int) { os.Exit(code) }
