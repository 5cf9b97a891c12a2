package worker

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// A worker without jobs has nothing to stop, so a second Ctrl-C is no error.
func TestSecondSignalWithoutJobs(t *testing.T) {
	signals := make(chan os.Signal, 100)
	c := &cobra.Command{}
	c.SetContext(cli.UntilStopped(signals, func(int) {})) // called hurryLimit after the worker has ended
	hurry := cli.Hurried(c.Context())
	for !isClosed(hurry) {
		signals <- os.Interrupt
		time.Sleep(50 * time.Millisecond)
	}
	api, err := client.New(client.Config{URLs: []string{"http://127.0.0.1:1"}, APIKey: "key"})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	if err := (&receiveOptions{command: "true", follow: true}).work(c, api, []string{"jobs"}); err != nil {
		t.Error(err)
	}
}

// A job is ended with everything that it started, in a hurry also when it was asked to end before.
func TestJobIsStoppedWithItsChildren(t *testing.T) {
	for _, asked := range []bool{false, true} {
		path := filepath.Join(t.TempDir(), "pids")
		hurry := make(chan struct{})
		ctx, end := context.WithCancelCause(t.Context())
		result := make(chan error, 1)
		r := testRunner(t, fixture.StubbornJob(path))
		r.hurry = hurry
		go func() { result <- r.run(ctx, "jobs", &client.Delivery{}) }()
		pids := fixture.StubbornProcesses(t, path)
		if asked {
			end(client.ErrDrained)
		}
		close(hurry)
		err := <-result
		if asked && !errors.Is(err, client.ErrDrained) || !asked && !errors.Is(err, errHurried) {
			t.Errorf("asked before: %t: error %v", asked, err)
		}
		fixture.WaitGone(t, pids)
		end(nil)
	}
}

// The worker also stops the children of a command that ends after SIGTERM.
func TestDrainLimitStopsTheChildrenOfAJob(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pids")
	ctx, end := context.WithCancelCause(t.Context())
	result := make(chan error, 1)
	r := testRunner(t, `sh -c 'trap "" TERM; echo $PPID $$ >`+path+`.new; mv `+path+`.new `+path+`; while :; do sleep 0.05; done' & wait`)
	hurry := make(chan struct{})
	r.hurry = hurry
	go func() { result <- r.run(ctx, "jobs", &client.Delivery{}) }()
	pids := fixture.StubbornProcesses(t, path)
	end(client.ErrDrained)
	fixture.WaitGone(t, pids[:1])
	if len(result) > 0 {
		t.Error("run returned while a process of the job was running")
	}
	close(hurry) // instead of ten seconds
	if err := <-result; !errors.Is(err, client.ErrDrained) {
		t.Errorf("error %v, want ErrDrained", err)
	}
	fixture.WaitGone(t, pids[1:])
}
