//go:build linux

package bench

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

var insertBatches = flag.Int("insert-batches", 50, "hundreds of jobs in a round of BenchmarkBatchInserts")

// BenchmarkBatchInserts compares a Python job that inserts one row into PostgreSQL with a handler
// for batches of 100. Both have the defaults of App, a pool, and one statement for each commit.
// In an iteration, they drain their queues in turn. It needs "sdk/python/check.sh install".
func BenchmarkBatchInserts(b *testing.B) {
	requireDisk(b)
	jobs := *insertBatches * 100
	database, node := harness.StartPostgres(b), startAppNode(b)
	node.env = append(node.env, "PYTHONPATH="+installPsycopg(b))
	start := func(command string) *nodes.Process {
		return node.start(".", appPython, "testdata/inserts.py", database.URL(), command)
	}
	node.finish(start("sync"))
	kinds, workers := []string{"single", "batch"}, map[string]*nodes.Process{}
	measure := func(kind string) (jobsPerSecond float64) {
		seconds, _ := node.drain(workers[kind], "inserts."+kind, jobs)
		rows := database.Exec("SELECT count(*) FROM " + kind + " WHERE number = 7")
		if rows != fmt.Sprint(jobs) {
			b.Fatalf("%d jobs have inserted %s rows into %s", jobs, rows, kind)
		}
		database.Exec("TRUNCATE " + kind)
		return float64(jobs) / seconds
	}
	for _, kind := range kinds {
		database.Exec("CREATE TABLE " + kind + " (job text PRIMARY KEY, number int)")
		workers[kind] = start(kind)
		measure(kind) // warms up
	}
	var singly, batched, ratios []float64
	for b.Loop() {
		slices.Reverse(kinds)
		rates := map[string]float64{}
		for _, kind := range kinds {
			rates[kind] = measure(kind)
		}
		singly, batched = append(singly, rates["single"]), append(batched, rates["batch"])
		ratios = append(ratios, rates["batch"]/rates["single"])
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(singly), "single-jobs/s")
	b.ReportMetric(median(batched), "batch-jobs/s")
	reportMedian(b, "rate-ratio", ratios)
}

func requireDisk(b *testing.B) {
	const tmpfs = 0x01021994
	var fs syscall.Statfs_t
	must(b, syscall.Statfs(os.TempDir(), &fs))
	if fs.Type == tmpfs {
		b.Fatal("a commit in memory costs nothing: set TMPDIR to a folder on a disk")
	}
}

// installPsycopg returns a folder with the versions that the tests of the frameworks use.
func installPsycopg(b *testing.B) string {
	pins, err := os.ReadFile("../../sdk/python/framework_tests/requirements.txt")
	must(b, err)
	dir := b.TempDir()
	pip := exec.Command(appPython, "-m", "pip", "install", "--quiet", "--target", dir)
	pip.Args = append(pip.Args, regexp.MustCompile(`(?m)^psycopg\S+`).FindAllString(string(pins), -1)...)
	if out, err := pip.CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	return dir
}
