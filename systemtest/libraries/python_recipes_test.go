//go:build system

package libraries

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemPythonRecipes runs the web servers of testdata/web_servers.txt, and sends SIGTERM during a job.
func TestSystemPythonRecipes(t *testing.T) {
	t.Parallel()
	guide := harness.ReadText(t, "testdata/web_servers.txt")
	// The job goes on until the worker has noticed the stop, however slow the machine is.
	const untilReleased = `while not __import__("os").path.exists("released"): `
	for _, recipe := range []struct {
		name, server, flags string
		edits               []string
	}{
		{"FastAPI", "uvicorn", "--host 127.0.0.1 --port ", nil},
		{"FastAPI without a wait", "uvicorn", "--host 127.0.0.1 --port ", []string{", handle_signals=False", "", "await running", "running.cancel()"}},
		{"gunicorn", "gunicorn", "--no-control-socket --bind 127.0.0.1:", nil},
	} {
		t.Run(recipe.name, func(t *testing.T) {
			dir, bin, text := t.TempDir(), application(t)+"/venv/bin/", guide
			edits := append(recipe.edits, "await asyncio.sleep(2)", untilReleased+"await asyncio.sleep(2)", "job.sleep(2)", untilReleased+"job.sleep(2)")
			for i := 0; i < len(edits); i += 2 {
				if !strings.Contains(text, edits[i]) {
					t.Fatalf("the guide lacks %q", edits[i])
				}
				text = strings.ReplaceAll(text, edits[i], edits[i+1])
			}
			for _, file := range regexp.MustCompile("(?s)```python\n# (\\S+)\n(.*?)```").FindAllStringSubmatch(text, -1) {
				must(t, os.WriteFile(filepath.Join(dir, file[1]), []byte(file[2]), 0o644))
			}
			c := startCluster(t, harness.Program(t), 1, "reports")
			address, err := nodes.FreeAddress()
			must(t, err)
			_, port, _ := net.SplitHostPort(address)
			line := regexp.MustCompile("`(" + recipe.server + " .*?)`").FindStringSubmatch(guide)[1]
			web := c.start(t, dir, strings.Fields(bin+line+" "+recipe.flags+port)...)
			waitForPort(t, address)

			_, _, err = order(address, "reports/may")
			must(t, err)
			must(t, nodes.Until(t.Context(), nodes.Timeout, "the job runs", func() error {
				if jobs := c.messages(t, "reports", client.Filter{}); len(jobs) != 1 || jobs[0].Progress == "" {
					return fmt.Errorf("the queue has %+v", jobs)
				}
				return nil
			}))
			must(t, web.Signal(syscall.SIGTERM))
			must(t, web.WaitOutput(t.Context(), "Stopping: waiting"))
			must(t, os.WriteFile(filepath.Join(dir, "released"), nil, 0o644))
			code, err := web.Wait(t.Context())
			must(t, err)
			if code > 0 || strings.Contains(web.Output(), "Traceback") {
				t.Errorf("the server has not stopped cleanly: %s", web.Result())
			}
			if done := c.messages(t, "reports", client.Filter{State: "done"}); len(done) != 1 || done[0].Attempts != 1 || done[0].Result != `"may.pdf"` {
				t.Errorf("these jobs are done: %+v", done)
			}
		})
	}
}
