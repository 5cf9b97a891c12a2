//go:build system

package libraries

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// codeIn returns the code blocks of a text that have this language.
func codeIn(text, language string) (blocks []string) {
	for _, b := range regexp.MustCompile("(?s)```"+language+"\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, b[1])
	}
	return blocks
}

// TestSystemGoClient runs a worker, a producer and tests that use the client without App, in a module of their own.
func TestSystemGoClient(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/go_client")))
	dev := startDev(t, fixture.FreeDevPort(t), t.TempDir())

	// "go run" would not pass the signal on.
	commands := `go mod init worker
		go mod edit -replace github.com/fastqueue/fastqueue=` + repository + `
		go mod tidy
		fastqueue queue create emails --max-attempts 3
		go build && exec ./worker`
	worker := dev.paste(t, dir, commands)
	must(t, nodes.Until(t.Context(), nodes.CatchUpTimeout, "the queue exists", func() error {
		_, err := dev.api.Send(t.Context(), "emails", client.Message{Body: "nobody"})
		return err
	}))
	if got := finish(t, dev.paste(t, dir, "go run ./send")); got != "the job is done" {
		t.Errorf("the producer printed %q", got)
	}
	must(t, nodes.Until(t.Context(), nodes.Timeout, "the other job is dead", func() error {
		if q, err := dev.api.Queue(t.Context(), "emails"); err != nil || q.Dead != 1 {
			return fmt.Errorf("%d dead jobs, error %v", q.Dead, err)
		}
		return nil
	}))
	stop(t, worker)
	if got := worker.Output(); !strings.Contains(got, "email to grace@example.com") || !strings.Contains(got, "invalid address: nobody") {
		t.Errorf("the worker printed %q", got)
	}
	if got := finish(t, dev.paste(t, dir, "go test -v")); strings.Count(got, "--- PASS: Test") != 2 {
		t.Errorf("the test printed %q", got)
	}
}
