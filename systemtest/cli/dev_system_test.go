//go:build system

package cli

import (
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemDevRunsThreeNodesUntilInterrupted(t *testing.T) {
	t.Parallel()
	port, dir := fixture.FreeDevPort(t), t.TempDir()
	stopDev(t, startDev(t, port, dir, devEnv(t)))
	waitStopped(t, port, dir)
	entries, err := os.ReadDir(dir)
	if err != nil || len(entries) < fixture.DevNodes {
		t.Errorf("data directory holds %v, %v; want a directory per node", entries, err)
	}
}

func TestSystemDevNodesStopWithTheirParent(t *testing.T) {
	t.Parallel()
	port, dir := fixture.FreeDevPort(t), t.TempDir()
	dev := startDev(t, port, dir, devEnv(t))
	dev.MustSignal(syscall.SIGKILL)
	dev.MustWait()
	waitStopped(t, port, dir)
}

func TestSystemDevRunsAStandby(t *testing.T) {
	t.Parallel()
	port, dir := fixture.FreeDevPort(t), t.TempDir()
	dev := harness.StartProcess(t, "dev", harness.Program(t), devEnv(t), []string{"dev", "--nodes=2", "--standby", "--data-dir", dir, "--port", strconv.Itoa(port)})
	dev.Says("TOKEN=")
	status := paste(t, exportOf(t, dev), harness.Program(t)+" send jobs kept --create >/dev/null\n"+harness.Program(t)+" cluster status --wait")
	if !strings.Contains(status, "2 of 2 voters up") || !strings.Contains(status, "The standby s1 ") {
		t.Errorf("the status is\n%s", status)
	}
	stopDev(t, dev)
	waitStopped(t, port, dir)
	if out, _, code := harness.RunProgram(t, harness.Program(t), nil, "", "restore", dir+"/s1", "--check"); code != 0 || !strings.Contains(out, "(1 ready") {
		t.Errorf("the check of the standby ends with code %d:\n%s", code, out)
	}
}

func TestSystemDevChaosLosesNoJob(t *testing.T) {
	t.Parallel()
	dev := harness.StartProcess(t, "dev", harness.Program(t), devEnv(t), []string{"dev", "--chaos", "--duration", "9s", "--port", strconv.Itoa(fixture.FreeDevPort(t))})
	dev.Says("the leader is killed")
	dev.Says("lost            0\n")
	if code := dev.MustWait(); code != 0 || !strings.Contains(dev.Output(), "leaders killed  1\n") {
		t.Errorf("dev ended with code %d", code)
	}
}

func TestSystemDevDemoHasFailedJobs(t *testing.T) {
	t.Parallel()
	port, dir := fixture.FreeDevPort(t), t.TempDir()
	t.Cleanup(func() { waitStopped(t, port, dir) })
	env := append(devEnv(t), harness.AdminVariable+"=a password")
	dev := harness.StartProcess(t, "dev", harness.Program(t), env, []string{"dev", "--demo", "--data-dir", dir, "--port", strconv.Itoa(port)})
	dev.Says("export FASTQUEUE_URL=")
	api, err := client.New(client.Config{URLs: []string{"http://127.0.0.1:" + strconv.Itoa(port)}, Username: harness.AdminName, Password: "a password"})
	must(t, err)
	defer api.Close()
	harness.Eventually(t, "a dead letter", func() error {
		if q, err := api.Queue(t.Context(), "payments.capture"); q.Dead == 0 {
			return errors.Join(errors.New("there is none"), err)
		}
		return nil
	})
	var order string
	harness.Eventually(t, "a charged order that waits for its approval", func() error {
		for job, err := range api.Peek(t.Context(), "orders.checkout", client.Filter{State: client.Delayed, WaitName: "approval"}) {
			if order = job.MessageID; err != nil || job.StepCount == 2 {
				return err
			}
		}
		return errors.New("there is none")
	})
	_, err = api.Stop(t.Context(), "orders.checkout", client.ByID(order), "changed my mind")
	must(t, err)
	harness.Eventually(t, "its refund", func() error {
		if q, err := api.Queue(t.Context(), "payments.refund"); q.Finished == 0 {
			return errors.Join(errors.New("there is none"), err)
		}
		return nil
	})
	stopDev(t, dev)
}
