//go:build system

package compatibility

import (
	"net/http"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemQuickMetrics(t *testing.T) {
	t.Parallel()
	scraped := scrapeMetrics(t, harness.Program(t))
	documented := documentedMetrics(t, todaysSource(t))
	released := recorded(t, "metrics", func() facts {
		return scrapeMetrics(t, release.Program(t, release.Latest))
	})
	inManual := recorded(t, "documented-metrics", func() facts {
		return documentedMetrics(t, releasedSource(t))
	})
	lost := released.without(scraped)
	// One idle node lacks some metrics, such as those of its peers. Each version's tests compare the tables with its code.
	for _, fact := range inManual.without(released) {
		if !scraped[fact] && !documented[fact] {
			lost = append(lost, fact)
		}
	}
	reportLost(t, lost)
}

// scrapeMetrics returns the names, types and labels of the metrics of a node with a queue.
func scrapeMetrics(t *testing.T, program string) facts {
	t.Helper()
	c := startNode(t, program)
	api := c.connect(client.Config{Username: "admin", Password: nodes.AdminPassword})
	_, err := api.CreateQueue(t.Context(), "jobs", client.QueueSettings{})
	must(t, err)
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(c.request(http.MethodGet, "/metrics", "")))
	must(t, err)
	f := facts{}
	for name, family := range families {
		if !strings.HasPrefix(name, "fastqueue_") {
			continue
		}
		f.add("%s is a %s", name, strings.ToLower(family.GetType().String()))
		for _, series := range family.Metric {
			for _, label := range series.Label {
				f.add("%s has the label %s", name, label.GetName())
				if label.GetName() == "state" {
					f.add("%s has the state %s", name, label.GetValue())
				}
			}
		}
	}
	return f.requireSome(t, 40)
}

var metricRow = regexp.MustCompile("(?m)^\\| `(fastqueue_\\w+)` \\| (gauge|counter|histogram) \\|([\\w, ]*)\\|")

// documentedMetrics returns the same facts from the tables in the manual.
func documentedMetrics(t *testing.T, source string) facts {
	t.Helper()
	pages, err := filepath.Glob(filepath.Join(source, "docs", "*.md"))
	must(t, err)
	f := facts{}
	for _, page := range pages {
		for _, row := range metricRow.FindAllStringSubmatch(readFile(t, page), -1) {
			f.add("%s is a %s", row[1], row[2])
			for label := range strings.FieldsSeq(strings.ReplaceAll(row[3], ",", " ")) {
				f.add("%s has the label %s", row[1], label)
			}
		}
	}
	return f.requireSome(t, 40)
}
