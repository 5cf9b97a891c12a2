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
	k.Helm("install", "fastqueue", chart, "--set=jobs.waitForNodes=false,relay.existingSecret=outbox,relay.podLabels.mesh=a,relay.podAnnotations.mesh=b")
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
}
