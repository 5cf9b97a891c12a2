//go:build linux

package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

const reloadedPython = `
import time
from fastqueue import App, Job

app = App("a")

@app.job
def slow(job: Job[None]) -> None:
    print("version %d runs", flush=True)
    time.sleep(600)
`

const reloadedTypeScript = `
import { App } from "fastqueue";

const app = new App("a");
app.job("slow", () => new Promise<void>(() => console.log("version %d runs")));
await app.work({ reload: true }).then(() => process.exit());
`

// BenchmarkAppReload saves a file while a job runs that never ends by itself, and measures until
// the new code runs that job. It uses the commands of the guides, and needs "check.sh install".
func BenchmarkAppReload(b *testing.B) {
	b.Run("python", func(b *testing.B) {
		python, err := filepath.Abs(appPython)
		must(b, err)
		measureReloads(b, filepath.Join(b.TempDir(), "jobs.py"), reloadedPython,
			python, "-m", "fastqueue", "work", "jobs:app", "--reload")
	})
	b.Run("typescript", func(b *testing.B) {
		library, err := filepath.Abs("../../sdk/typescript")
		must(b, err)
		dir := b.TempDir()
		// With a link, --watch would take the library for a part of the application.
		installed := dir + "/node_modules/fastqueue"
		must(b, os.CopyFS(installed+"/dist", os.DirFS(library+"/dist")))
		must(b, os.Symlink(library+"/package.json", installed+"/package.json"))
		must(b, os.Symlink(library+"/node_modules", installed+"/node_modules"))
		measureReloads(b, dir+"/main.mts", reloadedTypeScript, "node", "--watch", "main.mts")
	})
}

func measureReloads(b *testing.B, file, source string, command ...string) {
	save := func(version int) { must(b, os.WriteFile(file, fmt.Appendf(nil, source, version), 0o600)) }
	save(0)
	node := startAppNode(b)
	worker := node.start(filepath.Dir(file), command...)
	await := func(text string) {
		ctx, cancel := context.WithTimeout(b.Context(), harness.Patience)
		defer cancel()
		must(b, worker.WaitOutput(ctx, text))
	}
	await("on a.slow")
	_, err := node.api.Send(b.Context(), "a.slow", client.Message{Body: "null"})
	must(b, err)
	await("version 0 runs")
	var seconds []float64
	for b.Loop() {
		time.Sleep(time.Second) // watchers merge saves that are close together
		version, saved := len(seconds)+1, time.Now()
		save(version)
		await(fmt.Sprintf("version %d runs", version))
		seconds = append(seconds, time.Since(saved).Seconds())
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(seconds), "median-s")
	b.ReportMetric(slices.Max(seconds), "max-s")
}
