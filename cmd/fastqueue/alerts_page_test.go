package main

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

const (
	alertsFile      = "deploy/prometheus/alerts.yaml"
	chartAlertsFile = "deploy/helm/fastqueue/files/alerts.yaml"
	alertsPage      = "docs/alerts.md"
	repositoryURL   = "https://github.com/fastqueue/fastqueue/blob/main/"
)

const alertsIntroduction = `# Prometheus alerts and their runbooks

<!-- Generated from deploy/prometheus/alerts.yaml by: go test ./cmd/fastqueue -run TestAlertsPage -rewrite -->

This page has the cause and the fix of each alert in [alerts.yaml](../deploy/prometheus/alerts.yaml). Load that file into [Prometheus](production.md#monitor-the-cluster), or set
` + "`metrics.rules.enabled`" + ` in the [Helm chart](kubernetes.md). The file expects the nodes in a Prometheus job named ` + "`fastqueue`, and the outbox relays in `fastqueue-relay`" + `.
`

// alertGroupTitles has the heading of each group of rules.
var alertGroupTitles = map[string]string{
	"fastqueue-cluster": "Cluster",
	"fastqueue-disk":    "Disks",
	"fastqueue-queues":  "Queues and jobs",
	"fastqueue-http":    "Requests",
	"fastqueue-relay":   "Outbox relays",
}

var (
	alertMention = regexp.MustCompile(`\bFastQueue[A-Z]\w+`)
	pageMention  = regexp.MustCompile(`\bdocs/([\w-]+\.md)(#[\w-]+)?`)
)

type alertGroup struct {
	Name  string
	Rules []struct {
		Alert               string
		Labels, Annotations map[string]string
	}
}

func readAlerts(t *testing.T, path string) []alertGroup {
	t.Helper()
	var file struct{ Groups []alertGroup }
	if err := yaml.Unmarshal([]byte(fixture.RepositoryFile(t, path)), &file); err != nil || len(file.Groups) == 0 {
		t.Fatalf("%s has %d groups of rules: %v", path, len(file.Groups), err)
	}
	return file.Groups
}

// TestAlertsPage compares docs/alerts.md with the annotations of the alerts. With -rewrite, it writes the page instead.
func TestAlertsPage(t *testing.T) {
	page := renderAlerts(t, readAlerts(t, alertsFile))
	for _, name := range alertMention.FindAllString(page, -1) {
		if !hasAnchor(page, strings.ToLower(name)) {
			t.Errorf("an annotation names the alert %s, which does not exist", name)
		}
	}
	if t.Failed() {
		return
	}
	if *rewrite {
		if err := os.WriteFile("../../"+alertsPage, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if fixture.RepositoryFile(t, alertsPage) != page {
		t.Errorf("%s differs from %s. Run: go test ./cmd/fastqueue -run TestAlertsPage -rewrite", alertsPage, alertsFile)
	}
}

func renderAlerts(t *testing.T, groups []alertGroup) string {
	t.Helper()
	var page strings.Builder
	page.WriteString(alertsIntroduction)
	for _, group := range groups {
		if alertGroupTitles[group.Name] == "" {
			t.Errorf("the group %s needs a heading in alertGroupTitles", group.Name)
		}
		fmt.Fprintf(&page, "\n## %s\n", alertGroupTitles[group.Name])
		for _, rule := range group.Rules {
			severity := map[string]string{"info": "Info", "warning": "Warning", "critical": "Critical"}[rule.Labels["severity"]]
			if severity == "" {
				t.Errorf("%s has the severity %q, want info, warning or critical", rule.Alert, rule.Labels["severity"])
			}
			// An annotation is plain text for a notification, so the pages and alerts that it names become links only here.
			markdown := func(annotation string) string {
				text := rule.Annotations[annotation]
				if text == "" || strings.Contains(text, "{{") {
					t.Errorf("%s needs the annotation %s, without templates", rule.Alert, annotation)
				}
				return alertMention.ReplaceAllStringFunc(pageMention.ReplaceAllString(text, "[$1]($1$2)"), func(name string) string {
					return fmt.Sprintf("[%s](#%s)", name, strings.ToLower(name))
				})
			}
			fmt.Fprintf(&page, "\n### %s\n\n**%s:** %s\n\n**Cause:** %s\n\n**Fix:** %s\n",
				rule.Alert, severity, markdown("description"), markdown("cause"), markdown("fix"))
		}
	}
	return page.String()
}

// TestEveryAlertHasARunbook follows the runbook link of each alert, and the pages that its annotations name.
func TestEveryAlertHasARunbook(t *testing.T) {
	for _, path := range []string{alertsFile, chartAlertsFile} {
		for _, group := range readAlerts(t, path) {
			for _, rule := range group.Rules {
				if got, want := rule.Annotations["runbook_url"], repositoryURL+alertsPage+"#"+strings.ToLower(rule.Alert); got != want {
					t.Errorf("%s: the runbook of %s is %q, want %q", path, rule.Alert, got, want)
				}
				for _, text := range rule.Annotations {
					for _, mention := range pageMention.FindAllStringSubmatch(text, -1) {
						page, err := os.ReadFile("../../docs/" + mention[1])
						if err != nil || mention[2] != "" && !hasAnchor(string(page), mention[2][1:]) {
							t.Errorf("%s: %s names %s, which does not exist", path, rule.Alert, mention[0])
						}
					}
				}
			}
		}
	}
}

// hasAnchor reports whether GitHub gives that name to a heading of the page.
func hasAnchor(page, anchor string) bool {
	punctuation := regexp.MustCompile(`[^\w\- ]`)
	for line := range strings.Lines(page) {
		if marks, title, _ := strings.Cut(line, " "); marks != "" && strings.Trim(marks, "#") == "" {
			if strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(title), ""), " ", "-") == anchor {
				return true
			}
		}
	}
	return false
}
