//go:build long

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

func TestRepairs(t *testing.T) {
	f := fieldTest{t, startFieldNode(t), "repairs"}
	f.createQueue()
	id := f.sendKept("wrong", "--key", "k")
	f.wantNotes([]string{"waits: No worker is connected to its queue"}, "peek", f.name, id)

	file := filepath.Join(t.TempDir(), "body")
	f.check(os.WriteFile(file, []byte("from a file"), 0o600))
	f.out("return", f.name, id, "--body-file", file)
	f.wantOutput("from a file", "peek", f.name)
	f.out("return", f.name, "--key", "k", "--body", "right")
	jobs, err := f.api.Receive(f.Context(), f.name, client.ReceiveOptions{})
	f.check(err)
	if len(jobs) != 1 || jobs[0].Body != "right" || !strings.HasSuffix(jobs[0].MessageID, id) {
		t.Fatalf("after the edit, a worker gets %+v", jobs)
	}
	f.check(f.api.Delete(f.Context(), f.name, jobs[0].ReceiptHandle))

	job := f.sendKept(`{"zip": 1}`)
	f.wantFailure(cli.ExitUsage, "the old body is JSON", "return", f.name, job, "--body", `{"zip": `)
	f.wantFailure(1, "fastqueue rerun", "return", f.name, id, "--body", "too late")

	again := strings.TrimSpace(f.out("rerun", f.name, id))
	f.wantSaid([]string{"peek", f.name, again}, "state ready", "key k", "right")
	f.out("delete", f.name, again)
	f.out("rerun", f.name, "--state", "cancelled")
	f.wantOutput("rerun", "task", "list", f.name)
}
