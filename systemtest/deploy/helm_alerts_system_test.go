//go:build system

package deploy

import (
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

type alertRules struct {
	Groups []struct {
		Name  string
		Rules []map[string]any
	}
}

func renderAlerts(t *testing.T, values string) alertRules {
	t.Helper()
	stdout, stderr, code := harness.RunProgram(t, "helm", []string{"KUBECONFIG=" + os.DevNull}, "",
		"template", "shop", chart, "--namespace=team", "--show-only=templates/monitoring.yaml",
		"--set=existingSecret=own,metrics.open=true,metrics.serviceMonitor.enabled=true,metrics.rules.enabled=true", "--set", values)
	if code != 0 {
		t.Fatal(stderr)
	}
	var rule struct{ Spec alertRules }
	for document := range strings.SplitSeq(stdout, "\n---\n") {
		if strings.Contains(document, "\nkind: PrometheusRule\n") {
			must(t, yaml.Unmarshal([]byte(document), &rule))
		}
	}
	return rule.Spec
}

func TestSystemKubernetesAlertsAreThoseOfThePlainFile(t *testing.T) {
	t.Parallel()
	jobs := strings.NewReplacer(`job="fastqueue"`, `job="team/shop-fastqueue"`, `job="fastqueue-relay"`, `job="team/shop-fastqueue-relay"`)
	var plain alertRules
	must(t, yaml.Unmarshal([]byte(jobs.Replace(fixture.RepositoryFile(t, "deploy/prometheus/alerts.yaml"))), &plain))
	rendered := renderAlerts(t, "relay.existingSecret=outbox")
	for _, group := range slices.Concat(plain.Groups, rendered.Groups) {
		for _, rule := range group.Rules {
			if rule["alert"] == "FastQueueNodesMissing" || rule["alert"] == "FastQueueRelaysMissing" {
				delete(rule, "expr")
			}
		}
	}
	if len(plain.Groups) == 0 || !reflect.DeepEqual(rendered, plain) {
		t.Error("the rules differ from deploy/prometheus")
	}
}

// The pods of another release must neither hide missing pods, nor cause an alert when they go.
func TestSystemKubernetesAlertsNoticePodsThatNeverRan(t *testing.T) {
	t.Parallel()
	const nodes, relays = `{alertname="FastQueueNodesMissing",job="team/shop-fastqueue"}`, `{alertname="FastQueueRelaysMissing",job="team/shop-fastqueue-relay"}`
	const standby = "relay.existingSecret=outbox,standby.of={a.example:9081},peerDomain=b.example,networkPolicy.enabled=false"
	type object = map[string]any
	for _, c := range []struct {
		values, running string
		want            []string
	}{
		{"relay.existingSecret=outbox", "team/shop-fastqueue", nil},
		{"relay.existingSecret=outbox", "team/other", []string{nodes, relays}},
		{"relay.existingSecret=", "team/other", []string{nodes}},
		{standby, "team/other", nil},
	} {
		var series, want []object
		for job, values := range map[string]string{c.running: "1x20", "team/removed": "1 stale"} {
			series = append(series, object{"series": `fastqueue_node_ready{job="` + job + `"}`, "values": values},
				object{"series": `fastqueue_relay_database_up{job="` + job + `-relay"}`, "values": values})
		}
		for _, labels := range c.want {
			want = append(want, object{"labels": labels, "value": 1})
		}
		write := func(name string, content any) string {
			text, err := yaml.MarshalWithOptions(content, yaml.JSON())
			must(t, err)
			return fixture.SecretFile(t, name, string(text))
		}
		query := object{"expr": `count by (alertname, job) (ALERTS{alertstate="firing"})`, "eval_time": "10m", "exp_samples": want}
		suite := write("test.yaml", object{
			"rule_files": []string{write("rules.yaml", renderAlerts(t, c.values))},
			"tests":      []object{{"interval": "1m", "input_series": series, "promql_expr_test": []object{query}}},
		})
		if stdout, stderr, code := harness.RunProgram(t, "promtool", nil, "", "test", "rules", suite); code != 0 {
			t.Errorf("%+v: %s%s", c, stdout, stderr)
		}
	}
}
