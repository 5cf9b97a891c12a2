//go:build linux

package bench

import (
	"flag"
	"math"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const appPython = "../../sdk/python/.venv/bin/python"

var (
	appTypes = flag.Int("app-types", 12, "the job types of BenchmarkAppWorker, of which one has jobs")
	appLayer = flag.String("app-layer", "app", `"client" compares the client's worker with itself`)
)

// BenchmarkAppWorker compares the worker of App with that of the client. An iteration starts both,
// and lets them drain their queues in turn for eight seconds. It needs "check.sh install" of the
// libraries for Python and TypeScript.
func BenchmarkAppWorker(b *testing.B) {
	for _, kind := range []string{"threads", "asyncio"} {
		b.Run("python-"+kind, func(b *testing.B) { compareWorkers(b, appPython, "testdata/worker.py", kind) })
	}
	b.Run("typescript", func(b *testing.B) { compareWorkers(b, "node", "testdata/worker.mjs") })
	b.Run("go", func(b *testing.B) {
		program := filepath.Join(b.TempDir(), "worker")
		out, err := exec.Command("go", "build", "-o", program, "testdata/worker.go").CombinedOutput()
		if err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		compareWorkers(b, program)
	})
}

func compareWorkers(b *testing.B, program ...string) {
	const warmUpJobs, jobs, timePerIteration = 10_000, 2000, 8 * time.Second
	node := startAppNode(b)
	start := func(command, app string) *nodes.Process {
		return node.start(".", slices.Concat(program, []string{command, app, strconv.Itoa(*appTypes)})...)
	}
	apps := []string{"a", "b"}
	for _, app := range apps {
		node.finish(start("sync", app))
	}
	var rateRatios, cpuRatios, rates, cpuTimes []float64
	for b.Loop() {
		slices.Reverse(apps)
		workers := []*nodes.Process{start("client", apps[0]), start(*appLayer, apps[1])}
		for i := range workers {
			node.drain(workers[i], apps[i]+".job0", warmUpJobs)
		}
		for began := time.Now(); time.Since(began) < timePerIteration; {
			var seconds, cpu [2]float64
			for i := range workers {
				seconds[i], cpu[i] = node.drain(workers[i], apps[i]+".job0", jobs)
			}
			rateRatios = append(rateRatios, seconds[0]/seconds[1])
			cpuRatios = append(cpuRatios, cpu[1]/cpu[0])
			rates, cpuTimes = append(rates, jobs/seconds[0]), append(cpuTimes, cpu[0]/jobs)
		}
		for _, worker := range workers {
			must(b, worker.Signal(syscall.SIGTERM))
			node.finish(worker)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.Logf("client: %.0f jobs/s, %.1f CPU µs/job", median(rates), median(cpuTimes)*1e6)
	reportMedian(b, "rate-ratio", rateRatios)
	reportMedian(b, "cpu-ratio", cpuRatios)
}

// reportMedian also logs the median's confidence interval, which assumes independent rounds.
func reportMedian(b *testing.B, unit string, values []float64) {
	slices.Sort(values)
	n := len(values)
	outside := max(0, int(float64(n)/2-0.98*math.Sqrt(float64(n)))-1)
	b.Logf("%s: %.3f to %.3f (95 %%, %d rounds)", unit, values[outside], values[n-1-outside], n)
	b.ReportMetric(median(values), unit)
}

// appNode is a node with programs that use it.
type appNode struct {
	b   *testing.B
	api *client.Client
	env []string
}

func startAppNode(b *testing.B) appNode {
	c := harness.StartNodes(b, harness.Program(b), 1)
	api := harness.AdminClient(b, c)
	key, err := admin.New(api).CreateAPIKey(b.Context(), "bench", []string{"manage *"}, 0)
	must(b, err)
	return appNode{b, api, []string{"FASTQUEUE_URL=" + c.URLs(0)[0], "FASTQUEUE_API_KEY=" + key.Key}}
}

func (n appNode) start(dir string, command ...string) *nodes.Process {
	cmd := exec.CommandContext(n.b.Context(), command[0], command[1:]...)
	cmd.Dir, cmd.Env = dir, n.env
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	p, err := nodes.StartProcess(cmd.String(), cmd, filepath.Join(n.b.TempDir(), "output"), nil)
	must(n.b, err)
	return p
}

func (n appNode) finish(p *nodes.Process) {
	if code, err := p.Wait(n.b.Context()); err != nil || code != 0 {
		n.b.Fatalf("%s: %s\n%s", p.Name, p.Result(), p.LastOutput())
	}
}

// drain fills a paused queue, and measures its worker from the resume until the queue is empty.
func (n appNode) drain(worker *nodes.Process, queue string, jobs int) (seconds, cpuSeconds float64) {
	n.setPaused(queue, true)
	all := slices.Repeat([]client.Message{{Body: `{"number":7}`}}, jobs)
	for batch := range slices.Chunk(all, client.MaxBatch) {
		_, err := n.api.SendBatch(n.b.Context(), queue, batch)
		must(n.b, err)
	}
	began, cpuAtStart := time.Now(), processCPU(n.b, worker)
	n.setPaused(queue, false)
	for {
		q, err := n.api.Queue(n.b.Context(), queue)
		must(n.b, err)
		if q.MessageCount == 0 {
			return time.Since(began).Seconds(), processCPU(n.b, worker) - cpuAtStart
		}
		if worker.Exited() || time.Since(began) > harness.Patience {
			n.b.Fatalf("%s has left %d jobs:\n%s", worker.Name, q.MessageCount, worker.LastOutput())
		}
		time.Sleep(time.Millisecond + time.Duration(q.Ready)*5*time.Microsecond) // most exact at the end
	}
}

func (n appNode) setPaused(queue string, paused bool) {
	_, err := n.api.UpdateQueue(n.b.Context(), queue, client.QueueUpdate{Paused: &paused})
	must(n.b, err)
}
