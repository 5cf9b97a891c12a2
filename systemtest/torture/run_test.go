package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

func TestFailedCleanupKeepsTheVerdict(t *testing.T) {
	t.Parallel()
	for verdict, violations := range map[string][]string{"passed in": nil, "I1 lost": {"I1 lost"}} {
		o, out := runOptions{record: filepath.Join(t.TempDir(), "run.jsonl")}, &strings.Builder{}
		if err := o.conclude(out, &trial.Result{Violations: violations, Cleanup: "device busy"}, t.TempDir()); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(out.String(), verdict) || !strings.Contains(out.String(), "device busy") {
			t.Errorf("the output lacks %q or the warning:\n%s", verdict, out)
		}
		if record, err := os.ReadFile(o.record); err != nil || !strings.Contains(string(record), "device busy") {
			t.Errorf("record %q, %v", record, err)
		}
	}
}
