//go:build long || system

package cli

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// After the first signal, the worker prints that it waits. After the second one, it stops the jobs,
// whose messages are ready again.
func TestSecondSignalStopsTheJobsOfAWorker(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	n := c.Members[0]
	c.MustCreateQueue("jobs", harness.Patience)
	if _, err := n.API().Send(t.Context(), "jobs", client.Message{Body: "go"}); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	path := filepath.Join(dir, "pids")
	env := fixture.HomeEnv(dir, "FASTQUEUE_TOKEN="+c.Token())
	worker := harness.StartProcess(t, "worker", c.Binary, env, []string{"receive", "jobs", "--follow", "--exec", fixture.StubbornJob(path), "--url", n.URL()})
	pids := fixture.StubbornProcesses(t, path)
	worker.MustSignal(syscall.SIGINT)
	worker.Says("stopping: waiting up to 30 s for 1 job; press Ctrl-C again to stop them now")
	time.Sleep(500 * time.Millisecond) // signals within 300 ms are one stop
	worker.MustSignal(syscall.SIGINT)
	if code := worker.MustWait(); code != harness.ExitFailed {
		t.Errorf("the worker ended with %d, want %d", code, harness.ExitFailed)
	}
	fixture.WaitGone(t, pids)
	harness.Eventually(t, "the message is ready again", func() error {
		q, err := n.API().Queue(t.Context(), "jobs")
		if err == nil && q.Ready+q.Delayed != 1 {
			err = errors.New("it is not")
		}
		return err
	})
}

// A worker that is stopped lets its command finish and deletes the message.
func TestStoppedWorkerDeletesFinishedMessages(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	n := c.Members[0]
	c.MustCreateQueue("jobs", harness.Patience)
	if _, err := n.API().Send(t.Context(), "jobs", client.Message{Body: "go"}); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	gate := filepath.Join(dir, "gate")
	env := fixture.HomeEnv(dir, "FASTQUEUE_TOKEN="+c.Token())
	command := `echo began; while [ ! -e ` + gate + ` ]; do sleep 0.05; done; echo finished`
	worker := harness.StartProcess(t, "worker", c.Binary, env, []string{"receive", "jobs", "--follow", "--exec", command, "--url", n.URL()})
	worker.Says("began")
	worker.MustSignal(syscall.SIGTERM)
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if code := worker.MustWait(); code != 0 || !strings.Contains(worker.Output(), "finished") {
		t.Errorf("the worker ended with %d: %s", code, worker.Output())
	}
	if q, err := n.API().Queue(t.Context(), "jobs"); err != nil || q.MessageCount != 0 {
		t.Errorf("queue %+v, %v: the finished message was not deleted", q, err)
	}
}
