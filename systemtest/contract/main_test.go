//go:build system

package contract

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// margin is added to each limit of the contract, for a busy machine. Without the feature, each case takes much longer.
const margin = 3 * time.Second

// kind is a library or command that runs jobs.
type kind struct {
	name         string
	command      func(t testing.TB) []string
	panicked     string // part of the reason after the action panic, which says where it happened
	hasProcesses bool   // each job has its own
	hasChildren  bool   // its jobs run in reused child processes, which it kills if they do not end
	isLibrary    bool   // it has follow-up jobs, several queues and the history of a job
	sharesLoop   bool   // all jobs run in one event loop, so one that blocks holds up the others
	posts        bool   // its jobs run in a web application, which can report no progress
	awaitsQueues bool   // like an App, it retries a job whose target queue is missing
	isSlow       bool   // the quick checks leave it out
}

var kinds = []kind{
	{name: "go", command: func(t testing.TB) []string { return []string{built("goworker")} }, panicked: "goworker/main.go:", isLibrary: true},
	{name: "exec", panicked: "exec_job.sh", hasProcesses: true, command: func(t testing.TB) []string {
		return []string{"sh", "testdata/exec_worker.sh", cmp.Or(*execProgram, harness.Program(t)), fmt.Sprint(execHasResults())}
	}},
	{name: "post", panicked: "application_test.go:", posts: true, command: func(t testing.TB) []string {
		return []string{"sh", "testdata/post_worker.sh", harness.Program(t)}
	}},
	{name: "python", command: python("thread"), panicked: "contract_worker.py", isLibrary: true},
	{name: "asyncio", command: python("async"), panicked: "contract_worker.py", isLibrary: true, sharesLoop: true},
	{name: "python-processes", command: python("process"), panicked: "contract_worker.py", isLibrary: true, hasChildren: true},
	{name: "typescript", command: typescript(), panicked: "contract-jobs.mjs", isLibrary: true, sharesLoop: true},
	{name: "typescript-processes", command: typescript("--processes"), panicked: "contract-jobs.mjs", isLibrary: true,
		hasChildren: true, isSlow: true},
	{name: "java", command: java, panicked: "ContractWorker.java:", isLibrary: true,
		awaitsQueues: true, isSlow: true},
}

func python(style string) func(t testing.TB) []string {
	return func(t testing.TB) []string {
		return []string{"../../sdk/python/.venv/bin/python", "../../sdk/python/tests/contract_worker.py", style}
	}
}

func typescript(flags ...string) func(t testing.TB) []string {
	return func(t testing.TB) []string {
		return append([]string{"node", "../../sdk/typescript/test/contract-worker.mjs"}, flags...)
	}
}

func java(testing.TB) []string {
	return []string{"java", "@../../sdk/java/client/target/programs.args", "com.github.fastqueue.ContractProgram"}
}

var (
	execProgram = flag.String("exec-program", "", "program that runs --exec (default: that of the working tree)")
	onlyKinds   = flag.String("kinds", "", "names of the kinds of workers to test, with commas (default: all)")
)

// execHasResults lets an older program run the other cases.
var execHasResults = sync.OnceValue(func() bool {
	return *execProgram == "" || exec.Command(*execProgram, "receive", "--result", "--keep-output", "--help").Run() == nil
})

func built(name string) string { return filepath.Join(harness.Scratch(), name) }

var buildGoWorker = sync.OnceValue(func() error {
	if out, err := exec.Command("go", "build", "-o", built("goworker"), "./goworker").CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w\n%s", err, out)
	}
	return nil
})

func TestMain(m *testing.M) { harness.Main(m) }

// cluster is a cluster of real processes.
type cluster struct {
	*nodes.Cluster
	admin *client.Client
}

func startCluster(t *testing.T, size int, flags ...string) *cluster {
	return startClusterOf(t, harness.Program(t), size, flags...)
}

func startClusterOf(t *testing.T, program string, size int, flags ...string) *cluster {
	must(t, buildGoWorker())
	c := harness.StartNodes(t, program, size, append(flags, "--disk-reserve=64MiB")...)
	return &cluster{c, harness.AdminClient(t, c)}
}

// variant is a kind of worker behind a proxy.
type variant struct {
	kind
	noUpgrade bool // the proxy passes no WebSockets, so the worker can only say so
}

func (v variant) String() string {
	if v.noUpgrade {
		return v.name + "-http"
	}
	return v.name + "-stream"
}

// variants returns each kind that the flags select.
func variants() (all []variant) {
	for _, k := range kinds {
		if *onlyKinds == "" || slices.Contains(strings.Split(*onlyKinds, ","), k.name) {
			all = append(all, variant{kind: k})
		}
	}
	return all
}

// check is a case of the contract.
type check struct {
	name    string
	run     func(*scene)
	applies func(variant) bool // nil: to all
	refused bool               // it runs behind a proxy without WebSockets
}

func withProcesses(v variant) bool { return v.hasProcesses }
func withOneLoop(v variant) bool   { return v.sharesLoop }
func withPosts(v variant) bool     { return v.posts }
func ofLibrary(v variant) bool     { return v.isLibrary }

// runChecks runs cases on one node. The variants of a case run together, because they mostly wait.
func runChecks(t *testing.T, checks ...check) {
	runChecksOn(t, startCluster(t, 1), checks...)
}

func runChecksOn(t *testing.T, c *cluster, checks ...check) {
	isQuick := strings.HasPrefix(t.Name(), "TestSystemQuick")
	for _, check := range checks {
		t.Run(check.name, func(t *testing.T) {
			var running sync.WaitGroup
			for _, v := range variants() {
				if v.isSlow && isQuick {
					continue
				}
				v.noUpgrade = check.refused
				if check.applies == nil || check.applies(v) {
					if !isQuick { // quick tests have no slow variants, and share the CPUs with other steps
						waitForCPU()
					}
					running.Go(func() { t.Run(v.String(), func(t *testing.T) { check.run(newScene(t, c, v)) }) })
				}
			}
			running.Wait()
		})
	}
}

// within waits for a condition.
func within(t *testing.T, limit time.Duration, what string, isTrue func() bool) {
	t.Helper()
	must(t, nodes.Until(t.Context(), limit, what, func() error {
		if !isTrue() {
			return errors.New("not yet")
		}
		return nil
	}))
}

var must = harness.Must
