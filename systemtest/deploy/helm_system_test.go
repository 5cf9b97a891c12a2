//go:build system

package deploy

import (
	"crypto/tls"
	"crypto/x509"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

const chart = "../../deploy/helm/fastqueue"

// TestSystemKubernetesChart gives the chart to the API server. No node runs.
func TestSystemKubernetesChart(t *testing.T) {
	t.Parallel()
	k := controlPlane{kubernetes.Start(t, "statefulset"), t}
	rejects := func(want string, args ...string) {
		t.Helper()
		if _, err := k.Run("helm", args...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("helm %q: %v, want an error with %q", args, err, want)
		}
	}
	upgrade := func(values string) []string { return []string{"upgrade", "fastqueue", chart, "--set", values} }
	k.Kubectl("label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
	k.Helm("lint", "--strict", chart)
	k.Kubectl("create", "namespace", "idle")
	rejects("post-install", "install", "fastqueue", chart, "--namespace=idle", "--wait", "--timeout=15s")
	k.Helm("install", "fastqueue", chart, "--set=jobs.waitForNodes=false")
	secrets := func() map[string]string {
		all := k.secret("fastqueue")
		maps.Copy(all, k.secret("fastqueue-tls"))
		return all
	}
	k.waitPods("the pods exist", "0:default 1:default 2:default")
	first := secrets()
	checkCertificate(t, first, "fastqueue", "fastqueue.default.svc", "fastqueue.default.svc.cluster.local", "fastqueue-4.fastqueue-peers")

	k.Kubectl("create", "secret", "generic", "empty")
	for values, want := range map[string]string{
		"existingSecret=empty":                             "needs the keys",
		"tls.existingSecret=empty,config.queues[0].name=a": "no key ca.crt",
		"tls.existingSecret=empty,relay.existingSecret=a":  "no key ca.crt",
		"replicas=0": "replicas", "replicas=1": "replicas", "replicas=2": "replicas", "replicas=4": "replicas", "replicas=null": "replicas",
		"replica=5": "replica", "storage.size=20": "size", "backups.to=/tmp": "/to", "backups.every=daily": "every", "config.queues=emails": "queues",
		"backups.recipients={AGE-SECRET-KEY-1}":                 "recipients",
		"backups.recipients={age1abc}":                          "backups need",
		"storage.size=30Gi":                                     "--cascade=orphan",
		"storage.className=fast":                                "--cascade=orphan",
		"jobs.podLabels.app=other":                              "label app",
		"restore.source=/backups":                               "only for",
		"podLabels.app=other":                                   "label app",
		"fullnameOverride=1st":                                  "begin with a letter",
		"ingress.enabled=true":                                  "ingress.host",
		"metrics.serviceMonitor.enabled=true":                   "apiKeySecret",
		"ingress.enabled=true,ingress.host=a.example":           "trustedProxies",
		"tls.existingSecret=a,tls.certManager.issuerRef.name=b": "either",
	} {
		rejects(want, upgrade(values)...)
	}

	k.Helm(upgrade("replicas=5")...)
	k.waitPods("the cluster grows", "0:default 1:default 2:default 3:default 4:default")
	k.setReady(4, true)
	rejects("cluster remove fastqueue-3", upgrade("replicas=3")...)
	rejects("cluster remove fastqueue-4", upgrade("replicas=3,removedNodes={fastqueue-3}")...)
	rejects("still a member", upgrade("replicas=3,removedNodes={fastqueue-3,fastqueue-4}")...)
	k.setReady(4, false)
	k.Kubectl("scale", "statefulset/fastqueue", "--replicas=3")
	if _, err := k.Run("../../deploy/kubernetes_update.sh", "fastqueue"); err == nil || !strings.Contains(err.Error(), "cluster remove fastqueue-3") {
		t.Errorf("the script must stop no pod of a cluster that has lost two voters: %v", err)
	}
	k.Helm(upgrade("replicas=3,removedNodes={fastqueue-3,fastqueue-4}")...)
	script := harness.StartProcess(t, "update", "../../deploy/kubernetes_update.sh", k.Env, nil)
	script.Says("Waiting: 0 of 3 pods are available")
	must(t, script.Kill())
	rejects("delete its volume claim", upgrade("replicas=5,removedNodes={fastqueue-3,fastqueue-4}")...)

	// The volumes outlive the release, so the secrets and the number of nodes must, too.
	k.Helm("uninstall", "fastqueue")
	rejects("count towards the quorum", "install", "fastqueue", chart)
	k.Helm("install", "fastqueue", chart, "--set", "replicas=5")
	if !maps.Equal(first, secrets()) {
		t.Error("an upgrade or a second install has changed the secrets")
	}
	rendered := filepath.Join(t.TempDir(), "rendered.yaml")
	must(t, os.WriteFile(rendered, []byte(k.Helm("template", "fastqueue", chart, "--show-only=templates/secrets.yaml")), 0o600))
	if _, err := k.Run("kubectl", "apply", "--filename", rendered); err == nil || !maps.Equal(first, secrets()) {
		t.Error("the output of helm template has replaced the secrets")
	}
	k.Kubectl("delete", "secret/fastqueue")
	rejects("Secret fastqueue is missing", upgrade("replicas=5")...)

	for _, encryption := range []string{"tls.existingSecret=own-tls", "tls.enabled=false"} {
		k.Helm("upgrade", "--install", "shop", chart, "--values=testdata/helm_values.yaml", "--no-hooks", "--set", encryption,
			"--set=tls.certManager.issuerRef=null,metrics.serviceMonitor.enabled=false,metrics.rules.enabled=false") // these need operators
	}
	k.Kubectl("get", "ingress/shop-fastqueue", "configmap/shop-fastqueue-dashboard")
	k.Kubectl("wait", "--for=create", "pod/shop-fastqueue-4", "--timeout=1m")

	// Helm takes over what the file of a release has created.
	k.Kubectl("create", "namespace", "old")
	k.Kubectl("apply", "--namespace=old", "--filename", release.Source(t, release.Latest)+"/deploy/kubernetes.yaml")
	k.Kubectl("apply", "--namespace=old", "--filename=../../deploy/kubernetes.yaml")
	k.Helm("install", "fastqueue", chart, "--namespace=old", "--take-ownership", "--force-conflicts",
		"--set=existingSecret=fastqueue,tls.existingSecret=fastqueue-tls,image.tag=v2")
	k.Helm("upgrade", "fastqueue", chart, "--namespace=old", "--reuse-values", "--set=image.tag=v3")
}

func checkCertificate(t *testing.T, secret map[string]string, names ...string) {
	t.Helper()
	pair, err := tls.X509KeyPair([]byte(secret["tls.crt"]), []byte(secret["tls.key"]))
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(secret["ca.crt"]))
	for _, name := range names {
		if _, err := pair.Leaf.Verify(x509.VerifyOptions{DNSName: name, Roots: roots}); err != nil {
			t.Error(err)
		}
	}
	fixture.VerifyStrictly(t, fixture.SecretFile(t, "ca.pem", secret["ca.crt"]), fixture.SecretFile(t, "tls.pem", secret["tls.crt"]))
}

// TestSystemKubernetesTemplates renders the chart without a cluster, as Argo CD does.
func TestSystemKubernetesTemplates(t *testing.T) {
	t.Parallel()
	run := func(program string, args ...string) string {
		t.Helper()
		stdout, stderr, code := harness.RunProgram(t, program, []string{"KUBECONFIG=" + filepath.Join(t.TempDir(), "none")}, "", args...)
		if code != 0 {
			t.Fatal(stderr)
		}
		return stdout
	}
	if file := fixture.RepositoryFile(t, "deploy/kubernetes.yaml"); file != run("../../deploy/kubernetes_generate.sh") || strings.Contains(file, "kind: Secret") {
		t.Error("deploy/kubernetes.yaml is out of date or has a Secret: run deploy/kubernetes_generate.sh >deploy/kubernetes.yaml")
	}
	render := func() string {
		return run("helm", "template", "shop", chart, "--namespace=team", "--values=testdata/helm_values.yaml")
	}
	text := render()
	if text != render() || strings.Contains(text, "kind: Secret") {
		t.Error("with existing secrets, the chart must generate nothing")
	}
	objects := map[string]string{}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var o struct {
			Kind     string
			Metadata struct{ Name string }
		}
		must(t, yaml.Unmarshal([]byte(document), &o))
		objects[o.Kind+strings.TrimPrefix(o.Metadata.Name, "shop-fastqueue")] = document
	}
	has := func(object, path string, want any) {
		t.Helper()
		var got any
		p, err := yaml.PathString(path)
		must(t, err)
		if err := p.Read(strings.NewReader(objects[object]), &got); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s has %s = %.200v (%v), want %.200v", object, path, got, err, want)
		}
	}
	var dashboard struct{ Data map[string]string }
	must(t, yaml.Unmarshal([]byte(objects["ConfigMap-dashboard"]), &dashboard))
	if dashboard.Data["fastqueue.json"] != fixture.RepositoryFile(t, "deploy/grafana/fastqueue.json") {
		t.Error("the dashboard differs from deploy/grafana")
	}
	has("ServiceMonitor", "$.spec.endpoints[0].relabelings[0].replacement", "team/shop-fastqueue")
	has("ServiceMonitor", "$.spec.endpoints[0].authorization.credentials.name", "monitoring")
	has("ServiceMonitor", "$.spec.endpoints[0].tlsConfig.ca.secret.name", "shop-fastqueue-certificate")
	has("Certificate", "$.spec.secretName", "shop-fastqueue-certificate")
	has("Certificate", "$.spec.dnsNames[2]", "shop-fastqueue.team.svc")
	has("StatefulSet", "$.spec.template.spec.volumes[1].secret.secretName", "shop-fastqueue-certificate")
	has("StatefulSet", "$.spec.template.spec.topologySpreadConstraints[0].whenUnsatisfiable", "DoNotSchedule")
	has("StatefulSet", "$.spec.template.spec.containers[0].envFrom[0].secretRef.name", "aws")
	has("Deployment-relay", "$.spec.template.metadata.labels.app", "shop-fastqueue-relay")
	has("Deployment-relay", "$.spec.template.spec.containers[0].envFrom[0].secretRef.name", "outbox")
	has("Deployment-relay", "$.spec.template.spec.containers[0].args[4]", "--allow-cancel")
	has("PodMonitor-relay", "$.spec.podMetricsEndpoints[0].relabelings[0].replacement", "team/shop-fastqueue-relay")
	has("Deployment-relay", "$.spec.template.spec.topologySpreadConstraints[0].whenUnsatisfiable", "DoNotSchedule")
	has("Deployment-relay", "$.spec.template.spec.topologySpreadConstraints[0].labelSelector.matchLabels.app", "shop-fastqueue-relay")
	has("Service", "$.spec.ports[0].appProtocol", "https")
	has("Job-apply", "$.spec.template.metadata.annotations.sidecar", "native")
	has("Job-update", "$.spec.template.metadata.labels.team", "jobs")
	has("Job-apply", "$.spec.template.spec.containers[0].env[0].valueFrom.secretKeyRef.name", "own")
	has("ConfigMap-config", "$.data.'config.yaml'", "a_later_section:\n- name: passed\nqueues:\n- max_length: 10000000\n  name: emails")
}

func TestSystemKubernetesImageTag(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]string{
		"image.repository=registry:5000/fastqueue":     "registry:5000/fastqueue:v" + client.Version,
		"image.repository=registry:5000/fastqueue:old": "registry:5000/fastqueue:old",
		"image.repository=fastqueue@sha256:ab":         "fastqueue@sha256:ab",
		"image.tag=latest":                             "fastqueue:latest",
	} {
		stdout, stderr, _ := harness.RunProgram(t, "helm", []string{"KUBECONFIG=" + filepath.Join(t.TempDir(), "none")}, "",
			"template", "shop", chart, "--set=existingSecret=own,tls.existingSecret=own-tls", "--set", values)
		if !strings.Contains(stdout, `image: "`+want+`"`) {
			t.Errorf("with %s, the chart does not use the image %s\n%s", values, want, stderr)
		}
	}
}
