//go:build system

package libraries

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The programs traced.* in testdata use the OpenTelemetry SDK of their language, and print each span that has ended.
//
//	send QUEUE JOB   sends a job inside the span "request"
//	work QUEUE       runs jobs. Each opens the span "inside", prints "begin NAME", waits for its gate, and sends its follow-up job
type tracedJob struct {
	Name string `json:"name"`
	Gate string `json:"gate"` // a file that must exist
	Next string `json:"next"` // queue of the follow-up job, or ""
}

type span struct {
	Trace, ID, Parent, Name, Kind string
	Failed                        bool
	Attributes                    map[string]any

	language string
}

// Each route has the languages of the producer, the worker, and the worker of the follow-up job. A queue has the name of its worker's language.
var routes = [][3]string{
	{"python", "typescript", "go"}, {"python", "go", "typescript"},
	{"typescript", "python", "go"}, {"typescript", "go", "python"},
	{"go", "python", "typescript"}, {"go", "typescript", "python"},
}

// TestSystemTracesCrossLanguages follows each route with a healthy cluster. Then it kills each node as the leader while the first
// job of each route runs, so every worker loses its connection.
func TestSystemTracesCrossLanguages(t *testing.T) {
	t.Parallel()
	app := application(t)
	run(t, repository+"/sdk/go/otelfastqueue", "go", "build", "-o", app+"/traced", app+"/traced.go")
	programs := map[string][]string{"python": {python, "traced.py"}, "typescript": {"node", "traced.mjs"}, "go": {"./traced"}}
	c := startCluster(t, harness.Program(t), 3, "python", "typescript", "go")
	started := map[*nodes.Process]string{}
	start := func(language string, args ...string) *nodes.Process {
		p := c.start(t, app, slices.Concat(programs[language], args)...)
		started[p] = language
		return p
	}
	workers := map[string]*nodes.Process{}
	for language := range programs {
		workers[language] = start(language, "work", language)
	}

	var want []string
	for round, victim := range append([]*nodes.Node{nil}, c.Nodes...) {
		gate := filepath.Join(t.TempDir(), "gate")
		name := func(route [3]string) string { return fmt.Sprint(round, route) }
		for _, route := range routes {
			job, err := json.Marshal(tracedJob{name(route), gate, route[2]})
			must(t, err)
			finish(t, start(route[0], "send", route[1], string(job)))
			must(t, workers[route[1]].WaitOutput(t.Context(), "begin "+name(route)))
			want = append(want, wantTrace(route))
		}
		if victim != nil {
			c.lead(t, victim)
			c.killLeader(t, victim)
		}
		must(t, os.WriteFile(gate, nil, 0o600))
		for _, route := range routes {
			must(t, workers[route[2]].WaitOutput(t.Context(), "begin "+name(route)))
		}
		if victim != nil {
			c.restart(t, victim)
		}
	}
	for _, worker := range workers {
		stop(t, worker)
	}

	got := drawTraces(t, readSpans(t, started))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("traces:\n%s\nwant:\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func wantTrace(route [3]string) string {
	return fmt.Sprintf(`internal "request" in %[1]s
  producer "send %[2]s" in %[1]s
    consumer "process %[2]s" in %[2]s
      consumer "process %[3]s" in %[3]s
        internal "inside" in %[3]s
      internal "inside" in %[2]s
`, route[0], route[1], route[2])
}

func readSpans(t *testing.T, languages map[*nodes.Process]string) (spans []span) {
	for p, language := range languages {
		for line := range strings.Lines(p.Output()) {
			if text, isSpan := strings.CutPrefix(line, "span "); isSpan {
				s := span{language: language}
				must(t, json.Unmarshal([]byte(text), &s))
				spans = append(spans, s)
			}
		}
	}
	return spans
}

// drawTraces returns an indented tree for each span whose parent is not in its trace.
func drawTraces(t *testing.T, spans []span) (trees []string) {
	isChild := func(s, of span) bool { return s.Trace == of.Trace && s.Parent == of.ID }
	var draw func(s, parent span, indent string) string
	draw = func(s, parent span, indent string) string {
		checkSpan(t, s, parent)
		var children []string
		for _, child := range spans {
			if isChild(child, s) {
				children = append(children, draw(child, s, indent+"  "))
			}
		}
		slices.Sort(children)
		return fmt.Sprintf("%s%s %q in %s\n%s", indent, s.Kind, s.Name, s.language, strings.Join(children, ""))
	}
	for _, s := range spans {
		if !slices.ContainsFunc(spans, func(parent span) bool { return isChild(s, parent) }) {
			trees = append(trees, draw(s, span{}, ""))
		}
	}
	return trees
}

// checkSpan checks that all libraries describe their spans in the same way.
func checkSpan(t *testing.T, s, parent span) {
	if s.Failed {
		t.Errorf("failed: %+v", s)
	}
	operation, queue, isMessaging := strings.Cut(s.Name, " ")
	if !isMessaging {
		return
	}
	want := map[string]any{"system": "fastqueue", "operation.name": operation, "operation.type": operation, "destination.name": queue}
	if parent.Kind == "producer" {
		want["message.id"] = parent.Attributes["messaging.message.id"]
	}
	for name, value := range want {
		if value == nil || s.Attributes["messaging."+name] != value {
			t.Errorf("messaging.%s is not %v: %+v", name, value, s)
		}
	}
}
