package worker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func testRunner(t *testing.T, command string) *runner {
	r := &runner{c: &cobra.Command{}, command: command}
	r.c.SetOut(&bytes.Buffer{})
	t.Cleanup(r.guard.close)
	return r
}

// run runs the command once, with a guard of its own.
func (o *receiveOptions) run(ctx context.Context, c *cobra.Command, queue string, d *client.Delivery, hurry <-chan struct{}) error {
	r := &runner{c: c, command: o.command, hurry: hurry}
	defer r.guard.close()
	return r.run(ctx, queue, d)
}

func TestCommandGetsExactlyTheBody(t *testing.T) {
	for _, body := range []string{"x", "\n\n a\\\nb\x00\n", strings.Repeat("long\n", 200_000)} {
		r := testRunner(t, "cat")
		err := r.run(t.Context(), "jobs", &client.Delivery{Body: body})
		if got := r.c.OutOrStdout().(*bytes.Buffer).String(); err != nil || got != body {
			t.Errorf("error %v, input %.20q with %d bytes, want %.20q with %d", err, got, len(got), body, len(body))
		}
	}
}

func TestWhichFailuresBelongToAStop(t *testing.T) {
	past := make(chan struct{})
	close(past)
	for _, test := range []struct {
		command           string
		stopping, settled chan struct{}
		want              bool
	}{
		{"exit 1", nil, nil, false},
		{"kill -TERM $$", nil, nil, false},
		{"exit 1", past, nil, true},
		{"exit 1", past, past, false},
		{"kill -KILL $$", past, past, false},
		{"kill -TERM $$", past, past, true},
		{"exit 143", past, past, true},
	} {
		r := testRunner(t, test.command)
		r.stopping, r.settled = test.stopping, test.settled
		if err := r.run(t.Context(), "jobs", &client.Delivery{}); err == nil || errors.Is(err, errSharedStop) != test.want {
			t.Errorf("%+v: error %v", test, err)
		}
	}
}

// The guard ends only the groups that it still has, also if it was killed in between.
func TestGuardEndsItsGroups(t *testing.T) {
	var g guard
	var jobs []*exec.Cmd
	for i := range 4 {
		cmd := exec.Command("sleep", "100")
		cmd.SysProcAttr = cli.ChildAttributes()
		if err := errors.Join(cmd.Start(), g.add(cmd.Process.Pid)); err != nil {
			t.Fatal(err)
		}
		if jobs = append(jobs, cmd); i == 1 {
			if err := g.cmd.Process.Kill(); err != nil {
				t.Fatal(err)
			}
			_, _ = g.cmd.Process.Wait()
		}
	}
	g.remove(jobs[1].Process.Pid)
	g.close()
	for i, want := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL, syscall.SIGTERM, syscall.SIGTERM} {
		_ = jobs[i].Process.Kill()
		if err := jobs[i].Wait(); jobs[i].ProcessState.Sys().(syscall.WaitStatus).Signal() != want {
			t.Errorf("job %d ended with %v, want %v", i, err, want)
		}
	}
}

func TestOnlyTheNamedExitCodeGivesUp(t *testing.T) {
	for command, givesUp := range map[string]bool{"exit 65": true, "exit 1": false, "kill -KILL $$": false} {
		r := testRunner(t, "echo red >&2; "+command)
		r.c.SetErr(&bytes.Buffer{})
		r.giveUpCode = 65
		outcome := clienttest.Run(t.Context(), client.Delivery{}, func(ctx context.Context, d client.Delivery) error { return r.run(ctx, "jobs", &d) })
		if outcome.Dead != givesUp || !strings.HasPrefix(fmt.Sprint(outcome.Err), "red (") {
			t.Errorf("%s: %+v", command, outcome)
		}
	}
}
