package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/load"
	"github.com/fastqueue/fastqueue/systemtest/torture/trial"
)

func TestReport(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "records.jsonl")
	kill := func(unavailable float64, effective bool) trial.Injection {
		return trial.Injection{Fault: "kill-leader", Effective: effective, Outage: unavailable}
	}
	for _, r := range []*trial.Result{
		{LogStore: "bolt", Seconds: 1800, Injections: []trial.Injection{kill(1, true), kill(3, true), {Fault: "wipe-leads", Effective: true}}, Sends: 10, Deletes: 9, StoredResults: 2, Retries: 5},
		{LogStore: "bolt", Seconds: 1800, Injections: []trial.Injection{kill(2, false)}, Violations: []string{"lost"}, Streams: load.Traffic{Sends: 4, Jobs: 3, Repeats: 1}},
		{LogStore: "wal", Seconds: 3600, Injections: []trial.Injection{kill(4, true)}, Inconclusive: []string{"no load"}, Streams: load.Traffic{Deletes: 2, Repeats: 1}},
	} {
		if err := appendRecord(path, r); err != nil {
			t.Fatal(err)
		}
	}
	results, err := readRecords([]string{path})
	if err != nil {
		t.Fatal(err)
	}
	var report strings.Builder
	if err := writeReport(&report, results); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{
		"| `kill-leader` | the leader is killed and later restarted | 1 | 2 | 3.0 s | 4.0 s |\n| `wipe-leads` |",
		"| 0 | 1 | 0.0 s | 0.0 s |\n",
		"3 rounds in 2.00 hours: 4 injected faults, 10 sends and 9 deletes acknowledged, 2 of 5 retries returned a stored result, 1 violations, 1 inconclusive rounds",
		"9 operations on streams (4 sends, 2 deletes, 0 returns, 0 lease changes, 3 pushed jobs) and 2 repeated writes",
	} {
		if !strings.Contains(report.String(), want) {
			t.Errorf("missing %q in\n%s", want, report.String())
		}
	}
}
