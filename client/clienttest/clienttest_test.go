package clienttest

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

// onPath puts a program named fastqueue first in the PATH, and returns its path.
func onPath(t *testing.T, script string) string {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "fastqueue"), []byte("#!/bin/sh\n"+script), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	return filepath.Join(dir, "fastqueue")
}

func TestJobsRunUntilTheTestEnds(t *testing.T) {
	built, err := buildOnce()
	if err != nil {
		t.Fatal(err)
	}
	// The first start finds its port taken.
	script := onPath(t, `mkdir "$0.tried" 2>/dev/null && echo "address already in use" && exit 1; echo $$ >"$0.pid"; exec '`+built+`' "$@"`)
	t.Setenv("FASTQUEUE_LOG_FORMAT", "a setting of the user")
	var stopped error
	t.Run("user", func(t *testing.T) {
		node := Start(t, "emails")
		began := make(chan struct{})
		node.Work(t, "emails", client.WorkerOptions{DrainTime: 1}, func(ctx context.Context, d client.Delivery) error {
			switch d.Body {
			case "nobody":
				return errors.New("invalid address")
			case "endless":
				close(began)
				<-ctx.Done()
				stopped = context.Cause(ctx)
			}
			d.SetResult("sent")
			return nil
		})
		send := func(body string) string {
			sent, err := node.Client.Send(t.Context(), "emails", client.Message{Body: body})
			if err != nil {
				t.Fatal(err)
			}
			return sent.MessageID
		}
		if job := node.Wait(t, "emails", send("ada@example.com")); job.Err() != nil || job.Result != "sent" {
			t.Errorf("got %+v", job)
		}
		if job := node.Wait(t, "emails", send("nobody")); job.State != client.Dead || !strings.Contains(job.Err().Error(), "invalid address") {
			t.Errorf("got %+v", job)
		}
		send("endless")
		<-began
	})
	if stopped != client.ErrDrained {
		t.Errorf("the last job has ended with %v", stopped)
	}
	pid, err := os.ReadFile(script + ".pid")
	if err != nil {
		t.Fatal(err)
	}
	if exec.Command("sh", "-c", "kill -0 "+string(pid)).Run() == nil {
		t.Error("the node still runs")
	}
}

func TestFailedStartShowsTheLog(t *testing.T) {
	onPath(t, "echo no disk >&2; exit 3")
	if _, err := serve(t.Context(), t, "fastqueue"); err == nil || !strings.Contains(err.Error(), "exit status 3") || !strings.Contains(err.Error(), "no disk") {
		t.Errorf("got %v", err)
	}
}

func TestMissingProgramSaysHowToGetIt(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	defer func(once func() (string, error)) { buildOnce = once }(buildOnce)
	buildOnce = sync.OnceValues(build)
	if _, err := program(); err == nil || !strings.Contains(err.Error(), "go install ./cmd/fastqueue") {
		t.Errorf("got %v", err)
	}
}
