//go:build system

package libraries

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestSystemGoGuide follows docs/go.md from an empty directory to passing tests and a deploy.
func TestSystemGoGuide(t *testing.T) {
	t.Parallel()
	guide, dir := fixture.RepositoryFile(t, "docs/go.md"), t.TempDir()
	dev, blocks := startDev(t, fixture.FreeDevPort(t), t.TempDir()), codeIn(guide, "go")

	must(t, os.WriteFile(filepath.Join(dir, "main.go"), []byte(blocks[0]), 0o644))
	commands := strings.Join(codeIn(guide, "sh"), "")
	finish(t, dev.paste(t, dir, strings.ReplaceAll(commands, "/src/fastqueue", repository)))
	worker := dev.paste(t, dir, "exec ./shop")
	if got := finish(t, dev.paste(t, dir, "./shop Ada")); !strings.HasSuffix(got, "Hello, Ada!") {
		t.Errorf("the producer printed %q", got)
	}
	stop(t, worker)

	files := map[string]string{"options.go": fixture.RepositoryFile(t, "systemtest/libraries/testdata/go_guide/options.go")}
	for _, block := range blocks { // each begins with a comment that names its file
		name := strings.TrimSuffix(strings.Fields(block)[1], ",")
		files[name] += strings.Replace(block, "run(ctx);", "command(ctx);", 1)
	}
	for name, code := range files {
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(code), 0o644))
	}
	const apply = "go build && ./shop export | fastqueue apply -f -"
	if got := finish(t, dev.paste(t, dir, apply)); !strings.Contains(got, "create schedule shop.report") {
		t.Errorf("apply printed %q", got)
	}
	worker = dev.paste(t, dir, "FASTQUEUE_URL=$FASTQUEUE_URL,$FASTQUEUE_URL exec ./shop")
	_, err := dev.api.Send(t.Context(), "shop.checkout", client.Message{Body: `{"id":"17","items":["tea"]}`})
	must(t, err)
	must(t, worker.WaitOutput(t.Context(), "receipt for 17"))
	_, err = dev.api.Send(t.Context(), "shop.pack", client.Message{Body: `{"id":"18"}`})
	must(t, err)
	must(t, worker.WaitOutput(t.Context(), "shop.pack has failed:"))
	stop(t, worker)
	if got := worker.Output(); strings.Contains(got, "run sync") || !strings.Contains(got, "changes=[]") {
		t.Errorf("the export differs from the declarations: %s", got)
	}
	if got := finish(t, dev.paste(t, dir, "./shop check && ./shop sync")); !strings.Contains(got, "checked 0 jobs") {
		t.Errorf("check printed %q", got)
	}
	for _, args := range []string{"snyc", "sync --prun", "--prune sync"} {
		if got := finish(t, dev.paste(t, dir, "! ./shop "+args)); !strings.Contains(got, "unknown arguments") {
			t.Errorf("./shop %s printed %q", args, got)
		}
	}
	finish(t, dev.paste(t, dir, "./shop export | sed s/shop.report/shop.gone/g | fastqueue apply -f -"))
	for _, args := range []string{"sync", "sync --prune"} {
		finish(t, dev.paste(t, dir, "exec ./shop "+args))
		gone, err := dev.api.Schedule(t.Context(), "shop.gone")
		must(t, err)
		if gone.Paused != (args == "sync --prune") {
			t.Errorf("after %s, the schedule of a removed job type is %+v", args, gone)
		}
	}
	if got := finish(t, dev.paste(t, dir, "go test -v")); strings.Count(got, "--- PASS") != 3 {
		t.Errorf("the tests printed %q", got)
	}

	stop(t, dev.Process)
	worker = dev.paste(t, dir, "exec ./shop")
	must(t, worker.WaitOutput(t.Context(), "check FASTQUEUE_URL"))
	stop(t, worker)
	if got := worker.Output(); !strings.Contains(got, "127.0.0.1:") {
		t.Errorf("the worker does not name the missing node: %s", got)
	}
}
