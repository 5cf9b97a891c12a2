package worker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
)

const (
	jobKillDelay   = 10 * time.Second      // between SIGTERM and SIGKILL
	limitKillDelay = time.Second           // the same after the time limit; client.Work waits for two seconds
	killedTime     = 4 * time.Second       // The kernel gets this long to end killed processes, because zombies can stay forever.
	jobPoll        = 50 * time.Millisecond // between two checks whether all processes of a job have ended
	// sharedStopTime is how far apart a worker and its job can notice a signal that was sent to both.
	sharedStopTime = time.Second

	// awaitGuard comes before the command. The worker writes an empty line when the guard knows the job, and then the body.
	awaitGuard = "read -r _ || exit; "
)

var (
	errHurried    = errors.New("stopped by the second signal")
	errSharedStop = errors.New("stopped together with the worker")
)

// runner runs the jobs of --exec. Each has its own session, so Ctrl-C reaches only the worker, and the worker can stop a
// command with all its children.
type runner struct {
	c          *cobra.Command
	command    string
	keepOutput bool            // the output of a command is also that of its job
	giveUpCode int             // 0: none
	result     bool            // the output of a kept job is its result
	timeLimit  time.Duration   // 0: none
	hurry      <-chan struct{} // closed by the second signal
	stopping   <-chan struct{} // closed by the first one
	settled    <-chan struct{} // closed sharedStopTime after the first one
	guard      guard
}

// run runs the job of one message.
func (r *runner) run(ctx context.Context, queue string, d *client.Delivery) error {
	output, err := r.newCommandOutput(d)
	if err != nil {
		return err
	}
	err = r.execute(ctx, queue, d, output)
	output.end(ctx, r.hurry, err != nil)
	if exit, ok := err.(*exec.ExitError); ok { // the error of a stopped command is wrapped
		if err = withOutput(exit, &output.errorTail); exit.ExitCode() == r.giveUpCode {
			err = client.GiveUp(err)
		}
	}
	if output.result != nil {
		var result string
		result, err = output.result.take(err)
		d.SetResult(result)
	}
	return err
}

// execute runs the command. If it is stopped, execute returns when all its processes have ended. A command that ends by itself can leave
// processes in the background.
func (r *runner) execute(ctx context.Context, queue string, d *client.Delivery, output *commandOutput) error {
	began := time.Now()
	cmd, input, err := r.start(queue, d, output)
	if err != nil {
		return fmt.Errorf("start command: %w", err)
	}
	group := cmd.Process.Pid // also the ID of its session
	defer r.guard.remove(group)
	if err := r.guard.add(group); err != nil {
		input.Close()
		_ = cmd.Wait() // it ends before the command
		return err
	}
	go func() { // nothing waits for this, because a child can keep the input open without reading it
		defer input.Close()
		_, _ = io.WriteString(input, "\n"+d.Body) // the command need not read it
	}()
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	var cause error
	select {
	case err := <-exited:
		if err == nil || errors.Is(err, exec.ErrWaitDelay) {
			return nil
		}
		if !r.isSharedStop(err) {
			return err
		}
		cause = errSharedStop
		exited <- err
	case <-ctx.Done():
		cause = context.Cause(ctx)
	case <-r.hurry:
		cause = cmp.Or(context.Cause(ctx), errHurried)
	}
	delay := jobKillDelay
	if r.timeLimit > 0 {
		delay = min(delay, r.timeLimit-time.Since(began)+limitKillDelay)
	}
	r.endSession(group, delay, exited)
	if cause == client.ErrInterrupted { // the next job may need the locks and ports of this one
		r.awaitSession(group, killedTime, exited)
	}
	if err := <-exited; err != nil {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return cause // many programs exit with 0 after SIGTERM, although their work is not done
}

// start starts the shell, which waits for the first line of its input.
func (r *runner) start(queue string, d *client.Delivery, output *commandOutput) (cmd *exec.Cmd, input *os.File, err error) {
	progressFile, err := newProgressFile(d.SetProgress)
	if err != nil {
		return nil, nil, err
	}
	defer progressFile.Close() // the command has its own copies
	inputFile, input, err := os.Pipe()
	if err != nil {
		return nil, nil, err
	}
	defer inputFile.Close()
	cmd = exec.Command("sh", "-c", awaitGuard+r.command)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = inputFile, output.stdout, output.pipes[0].file
	cmd.ExtraFiles = []*os.File{progressFile}
	cmd.Env = jobEnvironment(os.Environ(), queue, d)
	cmd.SysProcAttr = sessionAttributes()
	cmd.WaitDelay = lastOutput
	if err := cmd.Start(); err != nil {
		input.Close()
		return nil, nil, err
	}
	return cmd, input, nil
}

// isSharedStop reports whether a command has failed because the signal that stops the worker has also reached it, as under systemd. A
// command that handles the signal can exit with any code, so every failure just after the signal counts.
func (r *runner) isSharedStop(err error) bool {
	if !hasStopSignal(err) {
		return r.hasJustStopped()
	}
	select {
	case <-r.stopping:
		return true
	case <-time.After(sharedStopTime):
		return false
	}
}

// hasJustStopped reports whether the worker got its stop signal within the last sharedStopTime.
func (r *runner) hasJustStopped() bool { return isClosed(r.stopping) && !isClosed(r.settled) }

// hasStopSignal reports whether SIGTERM or SIGINT has ended a command, or a child whose status it passes on as a shell does.
func hasStopSignal(err error) bool {
	e, ok := errors.AsType[*exec.ExitError](err)
	if !ok {
		return false
	}
	signal := syscall.Signal(e.ExitCode() - 128)
	if status, ok := e.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		signal = status.Signal()
	}
	return slices.Contains([]syscall.Signal{syscall.SIGTERM, syscall.SIGINT}, signal)
}
