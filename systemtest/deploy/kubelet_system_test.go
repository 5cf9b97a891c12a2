//go:build system

package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/internal/version"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/traffic"
)

// oneMachine has the values that let five nodes share a small machine.
const oneMachine = `
spread: {machines: preferred}
resources: {requests: {cpu: 100m, memory: 128Mi}}
`

// operator runs the chart on a real machine, from a directory with values.yaml and the folder deploy.
type operator struct {
	controlPlane
	machine *kubernetes.Machine
	shell   *sandbox.Shell
}

// startOperator starts Kubernetes with the strictest Pod Security level, and with the image that
// the chart uses by default.
func startOperator(t *testing.T) *operator {
	t.Helper()
	m := kubernetes.StartMachine(t)
	o := &operator{controlPlane{m.Cluster, t}, m, m.Shell}
	o.shell.Run("kubectl label namespace/default pod-security.kubernetes.io/enforce=restricted")
	m.LoadImage(sandbox.Image(t, "../..", harness.Program(t), "v"+version.Number))
	o.checkOut("../..")
	o.addValues(oneMachine)
	return o
}

// checkOut makes the folder deploy that of a checkout.
func (o *operator) checkOut(checkout string) {
	deploy, err := filepath.Abs(filepath.Join(checkout, "deploy"))
	must(o.t, err)
	o.shell.Run("ln --symbolic --force --no-target-directory '" + deploy + "' deploy")
}

func (o *operator) addValues(text string) {
	file, err := os.OpenFile(filepath.Join(o.shell.Dir, "values.yaml"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(o.t, err)
	defer file.Close()
	_, err = fmt.Fprintln(file, text)
	must(o.t, err)
}

// follow runs a section of docs/kubernetes.md, and returns the output of its commands.
func (o *operator) follow(section string) (printed string) {
	o.t.Helper()
	for _, block := range harness.BlocksOf(o.t, "docs/kubernetes.md#"+section) {
		if block.Language == "yaml" {
			o.addValues(block.Text)
		} else {
			printed += o.runForwarded(block.Text) + "\n"
		}
	}
	return printed
}

// runForwarded runs commands, with the guide's "kubectl port-forward" if they need it.
func (o *operator) runForwarded(commands string) string {
	o.t.Helper()
	if regexp.MustCompile(`(?m)^fastqueue `).MatchString(commands) {
		// It forwards to one pod, and ends with that pod. The reader would then start it again.
		forward := harness.StartProcess(o.t, "port-forward", "bash", o.shell.Env, []string{"-c",
			`trap 'kill $!; wait; exit' TERM; while true; do kubectl port-forward service/fastqueue 9080 & wait $!; sleep 0.2; done`})
		defer forward.MustWait()
		defer forward.MustSignal(syscall.SIGTERM)
		forward.Says("Forwarding from")
	}
	return o.shell.Run(commands)
}

// asAdmin returns the first commands of a script whose "fastqueue" uses a Service of the chart. They
// also write the file ca.pem.
func (o *operator) asAdmin(service, secret string) string {
	o.t.Helper()
	caFile := filepath.Join(o.shell.Dir, "ca.pem")
	must(o.t, os.WriteFile(caFile, []byte(o.secret(service + "-tls")["ca.crt"]), 0o600))
	return fmt.Sprintf("export FASTQUEUE_URL=%s FASTQUEUE_CA_FILE=ca.pem FASTQUEUE_USERNAME=admin FASTQUEUE_PASSWORD='%s'\n",
		serviceURL(service), o.secret(secret)["admin-password"])
}

func serviceURL(service string) string { return "https://" + service + ".default.svc:9080" }

// admin runs commands that must succeed as the admin of the release "fastqueue".
func (o *operator) admin(commands string) string {
	o.t.Helper()
	return o.shell.Run(o.asAdmin("fastqueue", "fastqueue") + commands)
}

// awaitVoters waits until the release "fastqueue" has this number of ready pods and of voters.
func (o *operator) awaitVoters(n int) {
	o.t.Helper()
	o.machine.Await(fmt.Sprintf("%skubectl wait statefulset/fastqueue --for 'jsonpath={.status.readyReplicas}=%d'\n"+
		"fastqueue cluster status --wait | grep '%[2]d of %[2]d voters up'", o.asAdmin("fastqueue", "fastqueue"), n))
}

// clientConfig returns the settings of a program in the cluster, with a new API key.
func (o *operator) clientConfig() client.Config {
	o.t.Helper()
	key := o.admin("fastqueue auth api-key create program --can 'manage *'")
	return traffic.Config(o.t, filepath.Join(o.shell.Dir, "ca.pem"), key, serviceURL("fastqueue"))
}

// status returns the cluster as one of its nodes sees it.
func (o *operator) status() (status admin.Cluster) {
	o.t.Helper()
	must(o.t, json.Unmarshal([]byte(o.admin("fastqueue cluster status --output json")), &status))
	return status
}

// fewestReady returns the lowest number of nodes that were ready and not stopping during an action.
func (o *operator) fewestReady(action func()) int {
	ctx, cancel := context.WithCancel(o.t.Context())
	defer cancel()
	result := make(chan int, 1)
	go func() {
		fewest := math.MaxInt
		for ; ctx.Err() == nil; nodes.Pause(ctx, 500*time.Millisecond) {
			if ready, err := o.readyNodes(); err == nil {
				fewest = min(fewest, ready)
			}
		}
		result <- fewest
	}()
	action()
	cancel()
	return <-result
}

func (o *operator) readyNodes() (ready int, err error) {
	type condition struct{ Type, Status string }
	var pods struct {
		Items []struct {
			Metadata struct{ DeletionTimestamp string }
			Status   struct{ Conditions []condition }
		}
	}
	err = o.Get(defaultNamespace+"pods?labelSelector=app=fastqueue", &pods)
	for _, pod := range pods.Items {
		if pod.Metadata.DeletionTimestamp == "" && slices.Contains(pod.Status.Conditions, condition{"Ready", "True"}) {
			ready++
		}
	}
	return ready, err
}

// expect fails the test unless an output contains each of the texts.
func expect(t *testing.T, output string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if !strings.Contains(output, text) {
			t.Errorf("want %q in:\n%s", text, output)
		}
	}
}
