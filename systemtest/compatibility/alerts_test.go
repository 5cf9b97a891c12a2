//go:build system

package compatibility

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Operators copy the alert rules, and keep the copy when they upgrade. With today's nodes, those
// rules must report queues in trouble, and nothing else.
func TestSystemReleasedAlerts(t *testing.T) {
	t.Parallel()
	c := newCluster(t, harness.Program(t), 3, "--metrics-open")
	must(t, c.Open(t.Context()))
	c.addStandby()
	key := get(admin.New(c.admin()).CreateAPIKey(t.Context(), "celery", []string{"manage *"}, 0))(t)
	outputOf(t, c.withKey(python(t, todaysSource(t), "testdata/celery_long_chord.py"), key))

	s := &stock{t: t, c: c, api: c.admin()}
	s.create("idle", client.QueueSettings{})
	s.setQuota("idle", admin.QuotaUpdate{Full: new(true)})
	s.create("full", client.QueueSettings{MaxLength: 1})
	s.send("full", client.Message{Body: "waits"})
	s.setQuota("full", admin.QuotaUpdate{MaxBytes: new(int64(100))})
	s.create("failing", client.QueueSettings{})
	id := s.send("failing", client.Message{Body: "dies"}).MessageID
	s.returnJob("failing", client.ByID(id), client.ReturnOptions{Dead: true})
	s.create("digests", client.QueueSettings{MaxSchedules: 1}) // its schedule is not late
	must(t, s.scheduleFor("digests", "ada", leapDay, ""))
	want := facts{
		"FastQueueQuotaMarkedFull for the cluster": true,
		"FastQueueQueueNearLimit for full":         true,
		"FastQueueNoConsumers for full":            true,
		"FastQueueQuotaNearLimit for the cluster":  true,
		"FastQueueDeadMessages for failing":        true,
	}

	firing := firingAlerts(t, c.scrapeSettled())
	var lost []string
	for _, alert := range firing.without(want) {
		lost = append(lost, "false alert "+alert)
	}
	for _, alert := range want.without(firing) {
		lost = append(lost, "missing alert "+alert)
	}
	reportLost(t, lost)
}

var (
	sampleLine = regexp.MustCompile(`(?m)^(fastqueue_\w+)(?:\{(.*)\})? (\S+)$`)
	// A busy machine raises these metrics for a moment.
	delayMetric = regexp.MustCompile(`_(lag|skew)_seconds$`)
)

// scrapeSettled returns the value of each series of all nodes, at a moment when no node lags.
func (c *cluster) scrapeSettled() (samples map[string]string) {
	t := c.t
	c.waitSameState()
	must(t, nodes.Until(t.Context(), nodes.Timeout, "the metrics have settled", func() error {
		samples = map[string]string{}
		for _, n := range c.All() {
			page := c.retry("metrics of "+n.Name, func() *http.Request {
				return get(http.NewRequestWithContext(t.Context(), "GET", n.URL()+"/metrics", nil))(t)
			})
			for _, line := range sampleLine.FindAllStringSubmatch(page, -1) {
				name, labels, value := line[1], line[2], get(strconv.ParseFloat(line[3], 64))(t)
				lags := delayMetric.MatchString(name) && math.Abs(value) > 0.5
				missesVoter := name == "fastqueue_failure_tolerance" && value == 0 && n != c.standby
				if lags || missesVoter {
					return fmt.Errorf("%s reports %s", n.Name, line[0])
				}
				series := fmt.Sprintf(`%s{job="fastqueue",instance=%q,%s}`, name, n.Name, labels)
				samples[series] = strconv.FormatFloat(value, 'f', -1, 64)
			}
		}
		return nil
	}))
	return samples
}

var alertLabels = regexp.MustCompile(`alertname="(\w+)"(?:, queue="(.*?)")?`)

// firingAlerts returns the alerts of the release that fire if all series keep their values for 70
// minutes, which is longer than any rule waits. So it does not exercise rules about rates.
func firingAlerts(t *testing.T, samples map[string]string) facts {
	type object = map[string]any
	rules := filepath.Join(t.TempDir(), "alerts.yaml")
	text := recordedFile(t, "deploy/prometheus/alerts.yaml")
	must(t, os.WriteFile(rules, []byte(text), 0o600))
	var input []object
	for series, value := range samples {
		if name, _, _ := strings.Cut(series, "{"); strings.Contains(text, name) {
			input = append(input, object{"series": series, "values": value + "x35"})
		}
	}
	query := object{"expr": `count by (alertname, queue) (ALERTS{alertstate="firing"})`, "eval_time": "70m"}
	test := object{"interval": "2m", "input_series": input, "promql_expr_test": []object{query}}
	suite := object{"rule_files": []string{rules}, "evaluation_interval": "2m", "tests": []object{test}}
	file := filepath.Join(t.TempDir(), "test.json")
	must(t, os.WriteFile(file, get(json.Marshal(suite))(t), 0o600))

	// The file expects no alert, so promtool fails and prints those that fire.
	out, err := command(t, "promtool", "test", "rules", file).CombinedOutput()
	_, got, hasAlerts := strings.Cut(string(out), "got:")
	if err != nil && !hasAlerts {
		t.Fatalf("promtool: %v\n%s", err, out)
	}
	firing := facts{}
	for _, labels := range alertLabels.FindAllStringSubmatch(got, -1) {
		firing.add("%s for %s", labels[1], cmp.Or(labels[2], "the cluster"))
	}
	return firing
}
