//go:build system

package compatibility

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemFailedWorkflowsWithGo(t *testing.T) {
	t.Parallel()
	upgradeFailedWorkflows(t, "go")
}

func TestSystemFailedWorkflowsWithPython(t *testing.T) {
	t.Parallel()
	upgradeFailedWorkflows(t, "python")
}

func TestSystemFailedWorkflowsWithTypeScript(t *testing.T) {
	t.Parallel()
	upgradeFailedWorkflows(t, "typescript")
}

func TestSystemFailedWorkflowsWithJava(t *testing.T) {
	t.Parallel()
	upgradeFailedWorkflows(t, "java")
}

// upgradeFailedWorkflows begins workflows with the node and the workers of a release. Children die
// and workers crash, both before and after the upgrade, and no step may run too often.
func upgradeFailedWorkflows(t *testing.T, language string) {
	commit := fullReleaseFrom(t, release.Level3)
	workers, today := buildWorkers(t, commit, language)[0], harness.Program(t)
	c := startReleased(t, commit, 1)
	rights := []string{"receive *", "send *"}
	key := get(c.admin().CreateAPIKey(t.Context(), "workers", rights, 0))(t)
	oldWorker, newWorker := c.withKey(workers.released, key), c.withKey(workers.today, key)

	forOld, forNew := c.newFailedFlows("old"), c.newFailedFlows("new")
	forOld.beginParents(oldWorker)
	forNew.beginParents(oldWorker)
	early, late := c.newFailedFlows("early-crash"), c.newFailedFlows("late-crash")
	early.crashInStep(oldWorker)

	c.stop(c.Nodes...)
	c.shortenLevelDelay()
	c.start(today, c.Nodes...)
	c.waitLevel(fsm.MaxLevel)

	forOld.finishParents(oldWorker)
	forNew.finishParents(newWorker)
	late.crashInStep(oldWorker)
	early.finishAfterCrash(newWorker)
	late.finishAfterCrash(newWorker)
}

// failedFlows has queues of its own, which one worker at a time serves. Its jobs are flows of
// systemtest/contract, with their names as keys.
type failedFlows struct {
	t      *testing.T
	api    *client.Client
	prefix string // of its queues
	dir    string // has the log of all its workers, and the file that repairs the failing steps
}

// failedParents lists where and when the second child of each parent dies.
var failedParents = []struct {
	name, childQueue string
	afterUpgrade     bool
}{
	{"dead", "children", false},
	{"letter", "mortal", false},
	{"later-dead", "children", true},
	{"later-letter", "mortal", true},
}

func (c *cluster) newFailedFlows(name string) *failedFlows {
	f := &failedFlows{t: c.t, api: c.admin(), prefix: name + "-", dir: c.t.TempDir()}
	for _, queue := range []string{"flows", "children", "letters", "mortal"} {
		settings := client.QueueSettings{MaxAttempts: 10, KeepFinished: hour}
		if queue == "mortal" {
			settings.DeadLetterQueue = f.prefix + "letters"
		}
		get(f.api.CreateQueue(f.t.Context(), f.prefix+queue, settings))(f.t)
	}
	return f
}

// beginParents runs each parent until it is dead, or until its second child waits for a signal.
func (f *failedFlows) beginParents(program *exec.Cmd) {
	defer f.startWorker(program, "60")()
	for _, p := range failedParents {
		steps := `{"op": "step", "name": "charge", "value": 7}, `
		good := p.name + "-good flow [" + steps + `{"op": "step", "name": "ship"}]`
		if p.afterUpgrade {
			steps += `{"op": "wait_for", "name": "upgraded"}, `
		}
		bad := p.name + "-bad flow [" + steps + f.brokenStep("give-up broken") + "]"
		f.send(p.name, fmt.Sprintf(`{"op": "step", "name": "before"}, `+
			`{"op": "call_many", "name": "parts", "queue": %q, "items": [%q, %q]}, `+
			`{"op": "step", "name": "after"}`, f.prefix+p.childQueue, good, bad))
	}
	for _, p := range failedParents {
		if !p.afterUpgrade {
			f.awaitState(p.name, client.Dead)
			continue
		}
		f.await("flows", client.ByKey(p.name), "waits for one child", func(job client.Peeked) bool {
			return job.Waiting != nil && job.Waiting.Open == 1
		})
		f.await(p.childQueue, f.secondChild(p.name), "waits", func(job client.Peeked) bool {
			return job.Waiting != nil
		})
	}
	f.requireDead(1)
}

// finishParents retries each parent twice. Its child dies again at first, and then succeeds.
func (f *failedFlows) finishParents(program *exec.Cmd) {
	t, ctx := f.t, f.t.Context()
	defer f.startWorker(program, "60")()
	for _, p := range failedParents {
		if p.afterUpgrade {
			get(f.api.Signal(ctx, f.prefix+p.childQueue, f.secondChild(p.name), "upgraded", "1"))(t)
		}
	}
	f.retryParents(client.Dead)
	f.requireDead(2)
	f.repair()
	f.retryParents(client.Done)
	for _, p := range failedParents {
		for _, step := range []string{" before", " after", "-good charge", "-good ship", "-bad charge"} {
			f.requireLines("run "+p.name+step, 1)
		}
		f.requireLines("run "+p.name+"-bad ship", 3)
		f.requireLines("end "+p.name+"-bad", 1)
	}
	f.requireDead(0)
}

func (f *failedFlows) retryParents(want client.State) {
	for _, p := range failedParents {
		parent := client.ByID(f.awaitState(p.name, client.Dead).MessageID)
		get(f.api.Return(f.t.Context(), f.prefix+"flows", parent, client.ReturnOptions{}))(f.t)
	}
	for _, p := range failedParents {
		f.awaitState(p.name, want)
	}
}

// crashInStep lets a worker crash in a step with one attempt, and waits until the lease expires.
func (f *failedFlows) crashInStep(program *exec.Cmd) {
	defer f.startWorker(program, "4")()
	f.send("order", `{"op": "try", "do": [`+f.brokenStep("crash")+`], `+
		`"else": [{"op": "step", "name": "refund"}]}`)
	f.await("flows", client.ByKey("order"), "has lost its lease", func(job client.Peeked) bool {
		return len(job.Failures) > 0
	})
	f.requireLines("run order ship", 1)
}

// finishAfterCrash checks that the step fails without running again, although it would succeed now.
func (f *failedFlows) finishAfterCrash(program *exec.Cmd) {
	f.repair()
	defer f.startWorker(program, "60")()
	f.awaitState("order", client.Done)
	f.requireLines("run order ship", 1)
	f.requireLines("caught order step ship", 1)
	f.requireLines("run order refund", 1)
}

// brokenStep returns the step "ship" with one attempt, which does an action until the repair.
func (f *failedFlows) brokenStep(action string) string {
	return fmt.Sprintf(`{"op": "step", "name": "ship", "attempts": 1, "do": `+
		`[{"op": "if", "file": %q, "do": [], "else": [%q]}]}`, filepath.Join(f.dir, "repaired"), action)
}

func (f *failedFlows) repair() {
	must(f.t, os.WriteFile(filepath.Join(f.dir, "repaired"), nil, 0o600))
}

// startWorker starts a copy of a prepared program. The queue "letters" gets no handler.
func (f *failedFlows) startWorker(program *exec.Cmd, leaseSeconds string) (kill func()) {
	t := f.t
	queues := fmt.Sprintf("%[1]sflows,%[1]schildren,%[1]smortal", f.prefix)
	args := slices.Concat(program.Args[1:], []string{queues, "4", leaseSeconds, "0", "0"})
	cmd := command(t, program.Path, args...)
	log := get(os.OpenFile(filepath.Join(f.dir, "log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))(t)
	defer log.Close()
	cmd.Env, cmd.Stdout, cmd.Stderr = program.Env, log, log
	must(t, cmd.Start())
	return func() {
		_ = cmd.Process.Kill() // it may have crashed
		if err := cmd.Wait(); t.Failed() {
			t.Logf("the worker of %s ended with %v:\n%s", queues, err, readFile(t, f.dir, "log"))
		}
	}
}

func (f *failedFlows) send(name, operations string) {
	job := client.Message{Key: name, Body: name + " flow [" + operations + "]"}
	get(f.api.Send(f.t.Context(), f.prefix+"flows", job))(f.t)
}

// secondChild reads the ID from the call of a waiting parent, which follows one step.
func (f *failedFlows) secondChild(parent string) client.Ref {
	return client.ByID(f.awaitState(parent, client.Delayed).Steps[1].Children[1])
}

func (f *failedFlows) awaitState(name string, state client.State) client.Peeked {
	f.t.Helper()
	hasState := func(job client.Peeked) bool { return job.State == state }
	return f.await("flows", client.ByKey(name).OrEnded(), "is "+string(state), hasState)
}

func (f *failedFlows) await(
	queue string, ref client.Ref, what string, holds func(client.Peeked) bool,
) (job client.Peeked) {
	f.t.Helper()
	what = fmt.Sprintf("%v in %s %s", ref, f.prefix+queue, what)
	must(f.t, nodes.Until(f.t.Context(), nodes.Timeout, what, func() (err error) {
		job, err = f.api.PeekOne(f.t.Context(), f.prefix+queue, ref)
		if err == nil && !holds(job) {
			err = fmt.Errorf("it is %s with %q after %v", job.State, describeSteps(job.Steps), job.Failures)
		}
		return err
	}))
	return job
}

// requireDead checks how many children are dead in their queue, and that as many are dead letters.
func (f *failedFlows) requireDead(want int64) {
	f.t.Helper()
	children := get(f.api.Queue(f.t.Context(), f.prefix+"children"))(f.t)
	letters := get(f.api.Queue(f.t.Context(), f.prefix+"letters"))(f.t)
	equal(f.t, "dead jobs in "+children.Name, children.Dead, want)
	equal(f.t, "jobs in "+letters.Name, letters.MessageCount, want)
}

func (f *failedFlows) requireLines(start string, want int) {
	f.t.Helper()
	count := strings.Count(readFile(f.t, f.dir, "log"), start)
	equal(f.t, fmt.Sprintf("lines %q of the workers of %sflows", start, f.prefix), count, want)
}
