//go:build system

package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

func TestSystemKubernetesConfigArrivesUnchanged(t *testing.T) {
	t.Parallel()
	k := kubernetes.Start(t)
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "values.yaml")
		must(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	upgrade := func(chart string, flags ...string) (string, error) {
		return k.Run("helm", append([]string{"upgrade", "--install", "fastqueue", chart, "--no-hooks"}, flags...)...)
	}
	accepts := func(chart string, flags ...string) {
		t.Helper()
		_, err := upgrade(chart, flags...)
		must(t, err)
	}

	// A release keeps what it has, also if the list grows.
	accepts(release.Source(t, release.Latest)+"/deploy/helm/fastqueue", "--values", file("config: {queues: [{name: a, tags: {tier: 1}}]}"))
	accepts(chart, "--reuse-values")
	accepts(chart, "--values", file(`config: {queues: [{name: b, fifo: yes, delay: 5, tags: {pii: "no"}}, {name: a, tags: {tier: 1}}],
  issuers: [{rules: [{claims: {email_verified: true}}]}]}`))
	for config, path := range map[string]string{
		"queues: [{name: a, tags: {pii: no}}]":                                 "config.queues[0].tags.pii",
		"queues: [{name: a, tags: {no: Norway}}]":                              "config.queues[0].tags",
		"queues: [{name: a}, {name: 007}]":                                     "config.queues[1].name",
		"schedules: [{message: {MessageAttributes: {v: 1.10}}}]":               "MessageAttributes.v",
		"schedules: [{message: {MessageAttributes: {v: {StringValue: 1e3}}}}]": "v.StringValue",
	} {
		if notes, err := upgrade(chart, "--values", file("config: {"+config+"}")); err != nil || !strings.Contains(notes, path+" as") {
			t.Errorf("%s: %v, want notes that name %s:\n%s", config, err, path, notes)
		}
	}
	for config, path := range map[string]string{
		"issuers: [{audience: 312345678901234567}]":                    "config.issuers[0].audience",
		"issuers: [{rules: [{claims: {sub: 108234567890123456789}}]}]": "claims.sub",
	} {
		if _, err := upgrade(chart, "--values", file("config: {"+config+"}")); err == nil || !strings.Contains(err.Error(), path+" as") {
			t.Errorf("%s: %v, want an error that names %s", config, err, path)
		}
	}

	const text = "queues: [{name: 007, tags: {pii: no}}] \r\n---\nissuers: [{kubernetes: true, audience: 312345678901234567}]\n"
	accepts(chart, "--set-file=config="+file(text))
	var stored struct{ Data map[string]string }
	must(t, k.Get(defaultNamespace+"configmaps/fastqueue-config", &stored))
	if got := stored.Data["config.yaml"]; got != text {
		t.Errorf("the Job gets %q, want %q", got, text)
	}
	if k.Kubectl("get", "statefulset/fastqueue", "--output=jsonpath={..automountServiceAccountToken}") != "true" {
		t.Error("the nodes lack the token that the issuer needs")
	}

	for version, want := range map[string]string{"1.28.0": `sidecar.istio.io/inject: "false"`, "1.29.0": "nativeSidecar"} {
		if !strings.Contains(k.Helm("template", "fastqueue", chart, "--kube-version", version), want) {
			t.Errorf("on Kubernetes %s, the Job that waits lacks %s", version, want)
		}
	}

	for _, empty := range []string{"config:\n  # queues: []\n", "config: |\n  # queues: []\n", "config: {}"} {
		if strings.Contains(k.Helm("template", "fastqueue", chart, "--values", file(empty)), "fastqueue-apply") {
			t.Errorf("%q starts the Job", empty)
		}
	}
}
