//go:build system

package compatibility

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestSystemDeployInGo(t *testing.T) {
	t.Parallel()
	deploy(t, "go")
}

func TestSystemDeployInPython(t *testing.T) {
	t.Parallel()
	deploy(t, "python")
}

func TestSystemDeployInTypeScript(t *testing.T) {
	t.Parallel()
	deploy(t, "typescript")
}

func TestSystemDeployInJava(t *testing.T) {
	t.Parallel()
	deploy(t, "java")
}

// The node does the work of a sync, so one language shows what happens to a disturbed one.
func TestSystemDisturbedSyncInGo(t *testing.T) {
	t.Parallel()
	a := newDeployedApp(t, "go")
	a.scene("killed", killSyncHalfway)
	a.scene("race", syncTwoAtOnce)
}

// deploy requires the same queues and schedules from every language.
func deploy(t *testing.T, language string) {
	a := newDeployedApp(t, language)
	a.scene("rollback", deployAndRollBack)
	a.scene("export", deployByExport)
	a.scene("client", createWithClient)
	a.scene("release", deployBesideRelease)
	a.scene("wide", startWideWorker)
}

// jobTypes returns the defaults of these job types.
func jobTypes(names ...string) deployedState {
	s := deployedState{}
	for _, name := range names {
		s[name+" app"], s[name+" keep_finished"] = "yes", "86400"
		s[name+" max_attempts"], s[name+" max_length"], s[name+" max_retry_delay"] = "20", "1000000", "3600"
	}
	return s
}

var (
	everyVersion = jobTypes("alert", "embed", "index", "report").with(deployedState{
		"saved topic": "true", "provider limiter": "true", "index deduplication_window": "86400",
		"embed limited_by": "provider", "embed on_dead": "alert",
		"report schedule": "0 2 29 2 * in Europe/Berlin to report, ignore",
	})
	version1 = everyVersion.with(deployedState{
		"provider max_leased": "4", "embed max_attempts": "7", "embed max_per_second": "5", "embed topics": "[saved]",
	})
	onlyInVersion2 = jobTypes("audit", "digest").with(deployedState{
		"embed max_leased_per_group": "2", "audit topics": "[saved]",
		"digest schedule": "0 3 29 feb * in Asia/Tokyo to digest, ignore",
	})
	// version2 comes after version 1, so it has the paused schedule of that one.
	version2 = everyVersion.with(onlyInVersion2, deployedState{
		"provider max_leased": "8", "embed max_attempts": "9", "report schedule paused": "yes",
	})
	// A sync without pruning lifts no limit.
	syncedVersion2 = version2.with(deployedState{"embed max_per_second": "5"})
)

func deployAndRollBack(a deployedApp) {
	if changes := a.run("sync", "1"); !strings.Contains(changes, "create queue rollback.embed\n") {
		a.t.Errorf("the first sync prints:\n%s", changes)
	}
	a.requireState("after the first sync", version1)
	a.run("sync", "2")
	a.requireState("after the second sync", syncedVersion2)
	a.applyExport("2")
	a.requireState("after its export", version2)

	// The schedule resumes only if apply has kept the record of who paused it.
	a.run("sync", "1")
	a.requireState("after the rollback", version1.with(onlyInVersion2))
	a.run("prune", "1")
	a.requireState("after pruning", version1.with(onlyInVersion2, deployedState{
		"embed max_leased_per_group": "", "audit topics": "", "digest schedule paused": "yes",
	}))
}

func deployByExport(a deployedApp) {
	a.applyExport("1")
	a.requireState("after apply", version1)
	if changes := a.run("sync", "1"); strings.Contains(changes, "export.") {
		a.t.Errorf("a sync changes what apply has set up:\n%s", changes)
	}
}

func createWithClient(a deployedApp) {
	a.run("create", "1")
	a.requireState("after create", jobTypes("plain").with(deployedState{"plain app": "", "plain keep_finished": ""}))
}

// deployBesideRelease upgrades the library together with the code, while old programs still start.
func deployBesideRelease(a deployedApp) {
	t, old := a.t, a
	old.program = deployProgram(t, a.language, releasedSource(t))
	first := old.start("work", "1")
	harness.Eventually(t, "the old worker has created its schedule", func() error {
		_, err := a.node.admin().Schedule(t.Context(), "release.report")
		return err
	})
	a.run("sync", "2")
	a.requireState("after the sync", syncedVersion2)
	a.run("send", "2")
	waitForLines(first, "handled job", 1)
	must(t, first.cmd.Process.Kill())

	old.run("send", "1")
	restarted := old.start("work", "1")
	waitForLines(restarted, "handled job", 1)
	a.requireState("after the start of old programs", syncedVersion2)
	waitForLines(a.start("work", "2"), "handled event", 2)
}

// waitForLines waits until a worker has printed n lines that begin with a text.
func waitForLines(p *process, start string, n int) {
	p.t.Helper()
	harness.Eventually(p.t, "the worker prints "+start, func() error {
		if got := p.count(start); got < n {
			return fmt.Errorf("it has printed %d of %d lines", got, n)
		}
		return nil
	})
}

func startWideWorker(a deployedApp) {
	var mutex sync.Mutex
	requests := map[string]int{}
	a.behindProxy(func(r *http.Request) {
		mutex.Lock()
		defer mutex.Unlock()
		requests[r.Method+" "+r.URL.Path]++
	}).start("work", "wide1")
	api := a.node.admin()
	for i := range wideJobTypes {
		queue := fmt.Sprint("wide.job", i)
		harness.Eventually(a.t, queue+" has a worker", func() error {
			list, err := admin.New(api).Workers(a.t.Context(), queue)
			if err == nil && len(list.Workers) == 0 {
				return errors.New("it has none")
			}
			return err
		})
	}
	mutex.Lock()
	defer mutex.Unlock()
	for _, connects := range []string{"GET /v1/stream", "GET /v1/cluster", "GET /readyz"} {
		delete(requests, connects)
	}
	equal(a.t, "requests besides those that connect", requests, map[string]int{"POST /v1/deployments": 1})
}

func wideVersion(number int) deployedState {
	s := deployedState{}
	for i := range wideJobTypes {
		name := fmt.Sprint("job", i)
		maps.Copy(s, jobTypes(name))
		s[name+" max_attempts"] = fmt.Sprint(number)
		s[name+" schedule"] = fmt.Sprintf("0 %d 29 2 * in UTC to %s, ignore", number, name)
	}
	return s
}

// killSyncHalfway kills the node and the program as soon as the first change shows. If the sync was
// faster than that, it tries again with the next version.
func killSyncHalfway(a deployedApp) {
	t, node := a.t, a.node.Nodes[0]
	a.run("sync", "wide1")
	for number := 2; number < 20; number++ {
		version, api := fmt.Sprint("wide", number), a.node.connect(client.Config{Token: a.node.Token()})
		program := a.start("sync", version)
		harness.Eventually(t, "the sync has begun", func() error {
			for range 1000 { // without the pauses of Eventually
				if get(api.Queue(t.Context(), "killed.job0"))(t).MaxAttempts == int64(number) {
					return nil
				}
			}
			return errors.New("nothing has changed")
		})
		a.node.kill(node)
		must(t, program.cmd.Process.Kill())
		a.node.start(harness.Program(t), node)

		state, want := a.state(), wideVersion(number)
		if len(state.differences(want)) == 0 {
			continue
		}
		equal(t, "the first change has survived", state["job0 max_attempts"], fmt.Sprint(number))
		a.run("sync", version)
		a.requireState("after the repeated sync", want)
		equal(t, "changes of one more sync", a.run("sync", version), "")
		return
	}
	t.Fatal("every sync has ended before the kill")
}

// syncTwoAtOnce holds back the first request, so that both reach the node together.
func syncTwoAtOnce(a deployedApp) {
	var arrived atomic.Int32
	both := make(chan struct{})
	held := a.behindProxy(func(*http.Request) {
		if arrived.Add(1) == 2 {
			close(both)
		}
		select {
		case <-both:
		case <-a.t.Context().Done():
		}
	})
	for _, program := range []*process{held.start("sync", "wide1"), held.start("sync", "wide2")} {
		must(a.t, program.cmd.Wait())
	}
	winner := 1
	if a.state()["job0 max_attempts"] == "2" {
		winner = 2
	}
	a.requireState("after both syncs", wideVersion(winner))
}
