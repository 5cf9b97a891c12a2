//go:build system

package deploy

import (
	"encoding/base64"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/internal/version"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

const defaultNamespace = "/api/v1/namespaces/default/"

// TestSystemKubernetesUpdateKeepsTheQuorum gives deploy/kubernetes.yaml to the real API server and controllers. The test takes
// the part of the machines: it says which pods are ready.
func TestSystemKubernetesUpdateKeepsTheQuorum(t *testing.T) {
	t.Parallel()
	k := controlPlane{kubernetes.Start(t, "statefulset", "disruption"), t}
	k.Kubectl("apply", "--filename", release.Source(t, release.Latest)+"/deploy/kubernetes.yaml")
	k.Kubectl("apply", "--filename", "../../deploy/kubernetes.yaml") // also changes what a release has created
	k.Kubectl("delete", "statefulset/fastqueue")
	k.Kubectl("delete", "pods", "--all")
	k.Kubectl("apply", "--filename", "../../deploy/kubernetes.yaml")
	k.waitPods("pods are created although none is ready", "0:default 1:default 2:default")
	k.Kubectl("delete", "pods", "--all", "--wait=false")
	k.waitPods("pods return although none is ready", "0:default 1:default 2:default")
	k.setReady(0, false)
	k.setReady(1, true)
	k.setReady(2, true)
	k.Kubectl("wait", "statefulset/fastqueue", "--for=jsonpath={.status.availableReplicas}=2", "--timeout=1m")

	k.Kubectl("set", "image", "statefulset/fastqueue", "fastqueue=broken")
	k.staysAt("a new image alone stops no pod", "0:default 1:default 2:default")
	k.setReady(1, false)
	k.Kubectl("wait", "poddisruptionbudget/fastqueue", "--for=jsonpath={.status.currentHealthy}=1", "--timeout=1m")
	update := harness.StartProcess(t, "update", "../../deploy/kubernetes_update.sh", k.Env, nil)
	update.Says("would violate the pod's disruption budget")
	k.setReady(1, true)
	k.waitPods("the pod that is down comes first", "0:broken 1:default 2:default")
	k.setReady(0, false)
	k.staysAt("an image that does not work stops no other pod", "0:broken 1:default 2:default")
	must(t, update.Kill())

	k.Kubectl("set", "image", "statefulset/fastqueue", "fastqueue=new")
	update = harness.StartProcess(t, "update", "../../deploy/kubernetes_update.sh", k.Env, []string{"--namespace", "default"})
	for pod, want := range []string{"0:new 1:default 2:default", "0:new 1:new 2:default", "0:new 1:new 2:new"} {
		k.waitPods("the next pod is replaced", want)
		k.staysAt("the update waits for the new pod", want)
		k.setReady(pod, true)
	}
	if code := update.MustWait(); code != 0 {
		t.Errorf("the update ended with code %d", code)
	}
}

// controlPlane asks the API server about the objects of the chart.
type controlPlane struct {
	*kubernetes.Cluster
	t *testing.T
}

// pods returns the number and the image of each pod. That of this version is "default".
func (k controlPlane) pods() string {
	k.t.Helper()
	list := k.Kubectl("get", "pods", "--selector=app=fastqueue", "--output", `jsonpath={range .items[*]}{.metadata.name}:{.spec.containers[0].image} {end}`)
	list = strings.ReplaceAll(list+" ", ":fastqueue:v"+version.Number+" ", ":default ")
	return strings.Join(slices.Sorted(strings.FieldsSeq(strings.ReplaceAll(list, "fastqueue-", ""))), " ")
}

func (k controlPlane) waitPods(what, want string) {
	k.t.Helper()
	harness.Eventually(k.t, what, func() error {
		if got := k.pods(); got != want {
			return fmt.Errorf("pods %s, want %s", got, want)
		}
		return nil
	})
}

// staysAt gives the controllers and the script time for a wrong step.
func (k controlPlane) staysAt(what, want string) {
	k.t.Helper()
	time.Sleep(5 * time.Second)
	if got := k.pods(); got != want {
		k.t.Fatalf("%s: pods %s, want %s", what, got, want)
	}
}

func (k controlPlane) setReady(pod int, ready bool) {
	k.t.Helper()
	status := fmt.Sprintf(`{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`,
		map[bool]string{true: "True", false: "False"}[ready], time.Now().UTC().Format(time.RFC3339))
	k.Kubectl("patch", "pod", fmt.Sprint("fastqueue-", pod), "--subresource=status", "--patch", status)
}

func (k controlPlane) secret(name string) map[string]string {
	k.t.Helper()
	var secret struct{ Data map[string]string }
	must(k.t, k.Get(defaultNamespace+"secrets/"+name, &secret))
	for key, value := range secret.Data {
		text, err := base64.StdEncoding.DecodeString(value)
		must(k.t, err)
		secret.Data[key] = string(text)
	}
	return secret.Data
}
