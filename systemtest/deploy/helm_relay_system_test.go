//go:build system

package deploy

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
)

// The API server must admit the pods of the relay under the strictest policy, and no Service may select them.
func TestSystemKubernetesRelay(t *testing.T) {
	t.Parallel()
	k := controlPlane{kubernetes.Start(t, "deployment", "replicaset"), t}
	k.Kubectl("label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
	k.Helm("install", "fastqueue", chart, "--set=jobs.waitForNodes=false,relay.existingSecret=outbox,relay.podLabels.mesh=a,relay.podAnnotations.mesh=b",
		"--set=relay.volumes[0].name=db,relay.volumes[0].secret.secretName=db-tls,relay.volumeMounts[0].name=db,relay.volumeMounts[0].mountPath=/db")
	harness.Eventually(t, "two relays exist", func() error {
		if got := k.Kubectl("get", "pods", "--output=jsonpath={.items[*].metadata.labels.app}"); got != "fastqueue-relay fastqueue-relay" {
			return fmt.Errorf("the pods are %q", got)
		}
		return nil
	})
	if got := k.Kubectl("get", "pods", "--selector=mesh=a", "--output=jsonpath={.items[*].metadata.annotations.mesh}"); got != "b b" {
		t.Errorf("the annotations are %q", got)
	}
	if got := k.Kubectl("get", "services/fastqueue", "--output=jsonpath={.spec.selector.app}"); got != "fastqueue" {
		t.Errorf("the Service selects %q", got)
	}
	has := func(path, want string) {
		t.Helper()
		if got := k.Kubectl("get", "deployment/fastqueue-relay", "--output=jsonpath={.spec."+path+"}"); got != want {
			t.Errorf("%s is %q, want %q", path, got, want)
		}
	}
	const apart = "template.spec.affinity.podAntiAffinity.requiredDuringSchedulingIgnoredDuringExecution[*].labelSelector.matchLabels.app"
	has(apart, "fastqueue-relay")
	has("strategy.rollingUpdate.maxUnavailable", "1")
	has("template.spec.volumes[*].secret.secretName", "fastqueue-tls db-tls")
	has("template.spec.containers[0].volumeMounts[*].mountPath", "/tls /db")

	// Three machines are enough for the nodes, so they must also be enough for four relays.
	k.Helm("upgrade", "fastqueue", chart, "--reuse-values", "--set=relay.replicas=4,tls.enabled=false")
	has(apart, "")
	has("template.spec.containers[0].volumeMounts[*].mountPath", "/db")
	k.Helm("upgrade", "fastqueue", chart, "--reuse-values", "--set-json=relay.volumes=[]", "--set-json=relay.volumeMounts=[]")
	has("template.spec.volumes", "")
}
