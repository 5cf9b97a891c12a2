package main

import (
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/metrics"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/node"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/relay"
	"github.com/fastqueue/fastqueue/httpd"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// family is what is known of a metric before anything has happened.
type family struct{ help, labels string }

// families is every metric that a node can show, by its name; those of the Go runtime and the
// process left out.
func families(t *testing.T) map[string]family {
	t.Helper()
	registry := node.NewRegistry()
	cluster.New(cluster.Config{Metrics: metrics.NewCounters(registry)})
	httpd.NewMetrics(registry)
	descs := make(chan *prometheus.Desc)
	go func() {
		registry.Describe(descs)
		close(descs)
	}()
	shape := regexp.MustCompile(`fqName: "(\w+)", help: "(.*)", unit: ".*", constLabels: {(.*)}, variableLabels: {(.*)}}`)
	names := regexp.MustCompile(`(\w+)="[^"]*"`)
	known := map[string]family{}
	for d := range descs {
		m := shape.FindStringSubmatch(d.String())
		if m == nil {
			t.Fatalf("%s has another shape", d)
		}
		if !strings.HasPrefix(m[1], "fastqueue_") {
			continue
		}
		labels := strings.Split(m[4], ",")
		for _, constant := range names.FindAllStringSubmatch(m[3], -1) {
			labels = append(labels, constant[1])
		}
		slices.Sort(labels)
		known[m[1]] = family{strings.ReplaceAll(m[2], `\"`, `"`), strings.Trim(strings.Join(labels, ", "), ", ")}
	}
	return known
}

// TestMetricsOfMemoryAndGoroutines: a node that leaks shows it in these before it fails.
func TestMetricsOfMemoryAndGoroutines(t *testing.T) {
	found, err := node.NewRegistry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range found {
		names = append(names, f.GetName())
	}
	wanted := []string{"go_goroutines", "go_threads", "go_memstats_heap_inuse_bytes", "go_memstats_heap_objects"}
	if runtime.GOOS == "linux" {
		wanted = append(wanted, "process_open_fds", "process_resident_memory_bytes", "process_cpu_seconds_total")
	}
	for _, name := range wanted {
		if !slices.Contains(names, name) {
			t.Errorf("no metric %s", name)
		}
	}
}

// TestAlertsAndDashboardUseMetricsThatExist, because a query for an unknown metric returns nothing.
func TestAlertsAndDashboardUseMetricsThatExist(t *testing.T) {
	known, ofRelay := families(t), httptest.NewRecorder()
	relay.New(relay.Options{}).Metrics().ServeHTTP(ofRelay, httptest.NewRequest("GET", "/metrics", nil))
	for _, path := range []string{"deploy/prometheus/alerts.yaml", "deploy/prometheus/alerts_test.yaml", "deploy/grafana/fastqueue.json"} {
		used := regexp.MustCompile(`\bfastqueue_\w+`).FindAllString(fixture.RepositoryFile(t, path), -1)
		if len(used) < 20 {
			t.Errorf("%s uses %d metrics only", path, len(used))
		}
		for _, name := range used {
			_, ok := known[name]
			for _, suffix := range []string{"_bucket", "_sum", "_count"} {
				base, cut := strings.CutSuffix(name, suffix)
				_, has := known[base]
				ok = ok || cut && has
			}
			if !ok && !strings.Contains(ofRelay.Body.String(), "\n"+name+" ") {
				t.Errorf("%s uses %s, which no node or relay shows", path, name)
			}
		}
	}
}

// TestDashboardShowsEveryMetric finds metrics that no panel uses.
func TestDashboardShowsEveryMetric(t *testing.T) {
	text := fixture.RepositoryFile(t, "deploy/grafana/fastqueue.json")
	for name := range families(t) {
		if !regexp.MustCompile(name + `(_bucket|_sum|_count)?\W`).MatchString(text) {
			t.Errorf("no panel shows %s", name)
		}
	}
	var dashboard struct {
		Panels []struct {
			Type, Title, Description string
			Targets                  []struct{ Expr string }
		}
	}
	if err := json.Unmarshal([]byte(text), &dashboard); err != nil {
		t.Fatal(err)
	}
	for _, row := range []string{"Cluster", "Raft", "Disk", "Queues", "HTTP", "Process"} {
		if !strings.Contains(text, `"title": "`+row+`"`) {
			t.Errorf("there is no row %s", row)
		}
	}
	for _, p := range dashboard.Panels {
		if p.Type != "row" && (p.Description == "" || len(p.Targets) == 0) {
			t.Errorf("panel %q explains or shows nothing", p.Title)
		}
	}
}

// TestBuildInfo names the toolchain and the version that "fastqueue version" prints.
func TestBuildInfo(t *testing.T) {
	gathered, err := node.NewRegistry().Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range gathered {
		if f.GetName() != "fastqueue_build_info" {
			continue
		}
		labels := map[string]string{}
		for _, l := range f.Metric[0].Label {
			labels[l.GetName()] = l.GetValue()
		}
		if got := strings.TrimSpace(fmt.Sprint(labels["version"], " ", labels["commit"])); got != cli.Version() || !strings.HasPrefix(labels["go"], "go1.") {
			t.Errorf("build info %v, version %q", labels, cli.Version())
		}
		return
	}
	t.Error("there is no build info")
}
