package main

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
)

func TestDeleteByErrorSaysWhatItLeaves(t *testing.T) {
	const direct = "bank_timeout: no response"
	const inStep = `StepFailed: step "charge" has failed: ` + direct
	runWithOwnQueues(t, map[string]func(fieldTest){
		"some-stay": func(f fieldTest) {
			f.deleteByError("Matching messages that stay: 2.", direct, inStep, inStep, "other")
		},
		"none-stays": func(f fieldTest) { f.deleteByError("", direct, "other") },
	})
}

// deleteByError lets a job fail with each error, and deletes those with bank_timeout.
func (f fieldTest) deleteByError(note string, errors ...string) {
	for _, text := range errors {
		f.out("send", f.name, "job")
		jobs, err := f.api.Receive(f.Context(), f.name, client.ReceiveOptions{Max: 1})
		f.check(err)
		f.out("return", f.name, jobs[0].ReceiptHandle, "--error", text, "--delay", "1h")
	}
	_, stderr, err := typed(f.T, "", "delete", f.name, "--error", "bank_timeout", "--yes")
	f.check(err)
	if !strings.Contains(stderr, note) || note == "" && strings.Contains(stderr, "Matching messages") {
		f.Errorf("delete prints %q, want the note %q", stderr, note)
	}
}
