//go:build linux

package bench

import (
	"flag"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var appBaseline = flag.String("app-baseline", "../..", "the other checkout of BenchmarkAppBaseline")

// BenchmarkAppBaseline compares the workers and senders of this checkout with those of another one,
// on the same node. Both need "check.sh install" of the libraries for TypeScript and Java.
func BenchmarkAppBaseline(b *testing.B) {
	for _, kind := range []string{"threads", "asyncio", "typescript", "go", "java"} {
		b.Run(kind+"/worker", func(b *testing.B) {
			compareCheckouts(b, kind, "app", func(n appNode, p *nodes.Process, queue string) (float64, float64) {
				return n.drain(p, queue, 1000)
			})
		})
		if kind != "asyncio" { // Python's sender is the same for both kinds
			b.Run(kind+"/sender", func(b *testing.B) { compareCheckouts(b, kind, "send", appNode.letSend) })
		}
	}
}

// A turn lets a program do some work, and returns the cost of a fixed amount.
type turn func(n appNode, p *nodes.Process, queue string) (seconds, cpuSeconds float64)

func compareCheckouts(b *testing.B, kind, command string, measure turn) {
	const warmUpRounds, timePerIteration = 5, 8 * time.Second
	node := startAppNode(b)
	programs := [2][]string{programOf(b, *appBaseline, kind), programOf(b, "../..", kind)}
	apps, order := []string{"a", "b"}, []int{0, 1}
	for _, app := range apps {
		node.finish(node.start(".", slices.Concat(programs[0], []string{"sync", app, "1"})...))
	}
	var rateRatios, cpuRatios []float64
	for b.Loop() {
		slices.Reverse(apps)
		var running [2]*nodes.Process
		for i, program := range programs {
			running[i] = node.start(".", slices.Concat(program, []string{command, apps[i], "1"})...)
		}
		for round, began := 0, time.Now(); time.Since(began) < timePerIteration; round++ {
			var seconds, cpu [2]float64
			slices.Reverse(order)
			for _, i := range order {
				seconds[i], cpu[i] = measure(node, running[i], apps[i]+".job0")
			}
			if round < warmUpRounds {
				began = time.Now()
				continue
			}
			rateRatios, cpuRatios = append(rateRatios, seconds[0]/seconds[1]), append(cpuRatios, cpu[1]/cpu[0])
		}
		for _, p := range running {
			must(b, p.Kill())
		}
	}
	b.ReportMetric(0, "ns/op")
	reportMedian(b, "rate-ratio", rateRatios)
	reportMedian(b, "cpu-ratio", cpuRatios)
}

// programOf returns a command that runs a program in testdata with the library of a checkout.
func programOf(b *testing.B, checkout, kind string) []string {
	checkout, err := filepath.Abs(checkout)
	must(b, err)
	switch kind {
	case "typescript":
		node, err := exec.LookPath("node")
		must(b, err)
		return []string{"env", "CHECKOUT=" + checkout, node, "testdata/worker.mjs"}
	case "java":
		return []string{"java", "@" + checkout + "/sdk/java/client/target/programs.args", "testdata/Program.java"}
	case "go":
		source, err := filepath.Abs("testdata/worker.go")
		must(b, err)
		program := filepath.Join(b.TempDir(), "worker")
		if out, err := exec.Command("go", "build", "-C", checkout, "-o", program, source).CombinedOutput(); err != nil {
			b.Fatalf("%v\n%s", err, out)
		}
		return []string{program}
	}
	return []string{"env", "PYTHONPATH=" + checkout + "/sdk/python/src", appPython, "testdata/worker.py", kind}
}

// letSend runs an endless sender for a moment, and leaves it stopped.
func (n appNode) letSend(sender *nodes.Process, queue string) (seconds, cpuSeconds float64) {
	length := func() float64 {
		q, err := n.api.Queue(n.b.Context(), queue)
		must(n.b, err)
		return float64(q.MessageCount)
	}
	before, began, cpuAtStart := length(), time.Now(), processCPU(n.b, sender)
	for !sender.Exited() && time.Since(began) < harness.Patience {
		must(n.b, sender.Signal(syscall.SIGCONT))
		time.Sleep(50 * time.Millisecond)
		must(n.b, sender.Signal(syscall.SIGSTOP))
		seconds = time.Since(began).Seconds()
		if sent := length() - before; sent > 0 {
			return seconds / sent, (processCPU(n.b, sender) - cpuAtStart) / sent
		}
	}
	n.b.Fatalf("%s sends nothing:\n%s", sender.Name, sender.LastOutput())
	return 0, 0
}
