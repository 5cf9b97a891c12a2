package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// sample returns results of two systems and two shapes.
func sample() *results {
	r := &results{
		shapes: shapesOf([]string{sends1600, sendsOne}),
		contenders: []contender{{name: fastQueueWAL, title: "FastQueue", release: "v1+0a1b2c3", ours: true}, {name: fastQueueWAL + baseSuffix, title: "base", release: "v0"},
			{name: natsAlways, title: "NATS", release: "v2"}},
		figures: map[string]map[string][]figure{
			fastQueueWAL:              {sendsOne: {{Rate: 900, P50: 2 * time.Millisecond, P99: 9 * time.Millisecond}}, sends1600: {{Rate: 12000}, {Rate: 14000}, {Rate: 20000, Failed: 2}}},
			fastQueueWAL + baseSuffix: {sendsOne: {{Rate: 1000, P50: time.Millisecond}}},
			natsAlways:                {sends1600: {{Rate: 10000}}},
		},
		waiting: map[string][]waitingFigure{fastQueueWAL: {
			{figure: figure{Rate: 1500, P99: time.Second}}, {figure: figure{Rate: 500, P99: 5 * time.Second}, Waiting: tenMillion, Filling: 3e8},
			{figure: figure{Rate: 1000, Anonymous: 2e8}, Waiting: tenMillion, Rested: 30 * time.Second, Filling: 3e8, Restart: 2 * time.Second},
		}},
		budgets: map[string][]budget{fastQueueWAL: {{Shape: "sends", Layers: map[string]time.Duration{"HTTP and stream": 75 * time.Microsecond}}}},
		sizing:  rounds{"5 nodes": {jobs512: {{Rate: 7777, LeaderCPU: 41 * time.Second, FollowerCPU: 17 * time.Second}}}},
	}
	return r
}

func TestRepeatedLoadsAreRatiosToTheirOwnBase(t *testing.T) {
	r := sample()
	r.sizing.add("3 nodes", jobs512, figure{Rate: 11110})
	text := measurements(r, circumstances{options: &options{rounds: 3, duration: time.Second}})
	for _, want := range []string{
		"0.33×", "0.67×", "5.0×", // both rates and the p99 with ready messages
		"0.70×", // five nodes
		"100 %", // the only layer
		"2.00 ms / 9.00 ms", "12,000-20,000", "10,000 (1.4×)", "FastQueue v1; base v0; NATS v2.",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report does not contain %q:\n%s", want, text)
		}
	}
	for _, repeated := range []string{"1,500", "11,110", "7,777", "75.0"} {
		if strings.Contains(text, repeated) {
			t.Errorf("the report has %s, a second figure for a load:\n%s", repeated, text)
		}
	}
}

func TestOnlyTablesWithFailuresHaveTheirColumn(t *testing.T) {
	r := sample()
	if !strings.Contains(resourceTable(r).String(), "failed") || strings.Contains(waitingTable(r).String(), "failed") {
		t.Errorf("want the column only in the first table:\n%s\n%s", resourceTable(r), waitingTable(r))
	}
}

func TestDocumentsGetEachFigureOnce(t *testing.T) {
	tree := t.TempDir()
	for _, name := range []string{chartPath, resourcesPath} {
		if err := os.MkdirAll(filepath.Join(tree, filepath.Dir(name)), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	documents := map[string][]string{
		"README.md":          {"FastQueue 14,000; NATS 10,000", "](" + chartPath + ")", "`run.sh --write`", "Xeon, 2 CPUs"},
		chartPath:            {">14,000<", ">10,000<"},
		"docs/benchmarks.md": {"14,000", "10,000 (1.4×)", "`run.sh --write` on Xeon, 2 CPUs", "9.00 ms", "| HTTP ", "restart s", "7,777", " 41 |", " 17 |"},
		resourcesPath:        {"12,000-20,000"},
	}
	for name := range documents {
		if err := os.WriteFile(filepath.Join(tree, name), []byte(documentBegin+documentEnd), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	c := circumstances{machine: "Xeon, 2 CPUs", command: "run.sh --write", options: &options{rounds: 3, duration: time.Second}}
	if err := write(tree, sample(), c); err != nil {
		t.Fatal(err)
	}
	for name, figures := range documents {
		written, err := os.ReadFile(filepath.Join(tree, name))
		if err != nil {
			t.Fatal(err)
		}
		text := string(written)
		for _, want := range figures {
			if n := strings.Count(text, want); n != 1 {
				t.Errorf("%s contains %q %d times, want once:\n%s", name, want, n, text)
			}
		}
	}
}

func TestAPacedLoadHasALatencyAndNoRate(t *testing.T) {
	r := sample()
	r.shapes = shapesOf([]string{sends1600, jobsPaced})
	r.figures.add(fastQueueWAL, jobsPaced, figure{Rate: 987, P50: 3 * time.Millisecond, P99: 7 * time.Millisecond})
	text := measurements(r, circumstances{options: &options{}})
	if !strings.Contains(text, "3.00 ms / 7.00 ms") || strings.Contains(text, "987") {
		t.Errorf("want the latency and not the rate:\n%s", text)
	}
}

func TestFailuresOfAllRoundsCount(t *testing.T) {
	r := sample()
	r.waiting[fastQueueWAL][0].Failed = 1
	r.sizing.add("3 nodes", jobsPaced, figure{Failed: 4})
	if n := r.failed(); n != 7 {
		t.Errorf("%d failures, want 7", n)
	}
}

func TestEveryRowOfATableHasTheSameWidth(t *testing.T) {
	tab := &table{text: 1}
	tab.add("", "näme")
	tab.add("a long text", "1")
	want := "|             | näme |\n| ----------- | ---: |\n| a long text |    1 |\n"
	if got := tab.String(); got != want {
		t.Errorf("table:\n%swant:\n%s", got, want)
	}
	if text := (&table{rows: [][]string{{"only a header"}}}).String(); text != "" {
		t.Errorf("an empty table: %q", text)
	}
}

func TestOnlyWhatStandsBetweenTheMarkersIsReplaced(t *testing.T) {
	old := "before\n" + documentBegin + "\nold\n" + documentEnd + "\nafter\n"
	got, err := between(old, "new\n")
	if want := "before\n" + documentBegin + "\n\nnew\n\n" + documentEnd + "\nafter\n"; err != nil || got != want {
		t.Errorf("document: %q, %v", got, err)
	}
	for _, broken := range []string{"", documentBegin, documentEnd + documentBegin} {
		if _, err := between(broken, "new"); err == nil {
			t.Errorf("%q has no markers, but was changed", broken)
		}
	}
}

func TestThousands(t *testing.T) {
	for v, want := range map[float64]string{0: "0", 999: "999", 1000: "1,000", 1234567.8: "1,234,568"} {
		if got := thousands(v); got != want {
			t.Errorf("thousands(%g) = %s, want %s", v, got, want)
		}
	}
}
