//go:build system

package deploy

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/internal/version"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/release"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
	"github.com/fastqueue/fastqueue/systemtest/traffic"
)

// TestSystemKubeletGuide follows docs/kubernetes.md under traffic. It installs the chart and the
// image of the latest release, upgrades both, scales, and loses a pod and a volume.
func TestSystemKubeletGuide(t *testing.T) {
	t.Parallel()
	oldSource, oldProgram := release.Source(t, release.Latest), release.Program(t, release.Latest)
	if !sandbox.Enter(t, kubernetes.MachinePrograms...) {
		return
	}
	o := startOperator(t)
	o.machine.LoadImage(sandbox.Image(t, oldSource, oldProgram, "old"))
	o.machine.TagImage("fastqueue:old", "registry.example/fastqueue:v1")
	o.machine.TagImage("fastqueue:v"+version.Number, "registry.example/fastqueue:v2")
	runsVersion := func(number string) {
		t.Helper()
		for _, member := range o.status().Members {
			expect(t, member.Version, number)
		}
	}

	o.checkOut(oldSource)
	expect(t, o.follow("Install"), "emails.failed")
	o.awaitVoters(3)
	runsVersion(release.Versions[release.Latest] + ".")
	jobs := traffic.Start(t, o.clientConfig())
	jobs.StartWorker()

	o.checkOut("../..")
	jobs.Undisturbed("the upgrade", func() { expect(t, o.follow("Upgrade"), "All 3 pods are up to date") })
	runsVersion(version.Number)

	jobs.Undisturbed("scaling to 5 nodes and back", func() {
		expect(t, o.follow("Change the number of nodes"), "5 of 5 voters up", "fastqueue-3 is no longer a member")
		o.awaitVoters(3)
	})
	o.waitPods("the cluster has three nodes again",
		"0:registry.example/fastqueue:v2 1:registry.example/fastqueue:v2 2:registry.example/fastqueue:v2")
	o.follow("Secrets")

	jobs.Undisturbed("the deletion of the leader's pod", func() {
		o.shell.Run("kubectl delete pod " + o.status().Leader)
		o.awaitVoters(3)
	})
	jobs.During("the crash of the leader", func() {
		leader := o.status().Leader
		container := o.Kubectl("get", "pod", leader, "--output=jsonpath={.status.containerStatuses[0].containerID}")
		o.shell.Run(fmt.Sprintf(`ctr --namespace k8s.io tasks kill --signal KILL %s
			kubectl wait pod/%s --for 'jsonpath={.status.containerStatuses[0].restartCount}=1' --timeout 2m`,
			strings.TrimPrefix(container, "containerd://"), leader))
		o.awaitVoters(3)
	})

	before := o.status().Members
	jobs.During("the loss of a volume", func() {
		expect(t, o.follow("Replace a volume"), "3 of 3 voters up")
		o.awaitVoters(3)
	})
	for _, member := range o.status().Members {
		kept := slices.ContainsFunc(before, func(old admin.Member) bool { return old.ID == member.ID })
		if kept == (member.Name == "fastqueue-1") {
			t.Errorf("%s has its old data directory: %t", member.Name, kept)
		}
	}
	jobs.Finish()
}

// TestSystemKubeletJobs installs a packaged chart, whose Jobs apply the configuration and replace the pods.
func TestSystemKubeletJobs(t *testing.T) {
	t.Parallel()
	if !sandbox.Enter(t, kubernetes.MachinePrograms...) {
		return
	}
	o := startOperator(t)
	o.machine.TagImage("fastqueue:v"+version.Number, "docker.io/library/fastqueue:v1")
	o.machine.TagImage("fastqueue:v"+version.Number, "docker.io/library/fastqueue:v2")
	o.machine.LoadPrograms("kubectl:v1", []string{"bash"}, "bash", "kubectl", "sed", "sleep", "sort")
	o.machine.SharedClaim("backups")
	o.addValues(fmt.Sprintf(`
update: {image: "kubectl:v1"}
backups: {existingClaim: backups}
trustedProxies: [10.1.0.0/16]
metrics: {open: true}
apply: {existingSecret: keys}
config:
  queues:
    - {name: emails, max_length: 10000000}
    - {name: old}
  schedules:
    - {name: nightly, queue: emails, cron: "0 2 * * *", message: {MessageBody: digest}}
  api_keys:
    - {name: mailer, can: [send emails], key_env: MAILER_KEY}
  issuers:
    - {name: own, url: %q, audience: fastqueue, kubernetes: true, rules: [{claims: {sub: "*:default:shop"}, can: [send emails]}]}`, o.URL))
	o.Helm("package", chart, "--version=1.0.0", "--app-version=v1", "--destination", o.shell.Dir)
	o.shell.Run(`echo "fqk_$(openssl rand -base64 32 | tr '+/' '-_' | tr -d =)" >key
		kubectl create secret generic keys --from-literal=MAILER_KEY="$(cat key)"
		kubectl create serviceaccount shop && kubectl create token shop --audience fastqueue >token
		helm install fastqueue fastqueue-1.0.0.tgz --values values.yaml`)
	o.awaitVoters(3)
	expect(t, o.admin("fastqueue schedule list; fastqueue queue list --output json"), "nightly", "10000000")
	// Each node reads the issuer's keys with the token of its own pod.
	o.admin(`unset FASTQUEUE_USERNAME FASTQUEUE_PASSWORD
		fastqueue send emails before --api-key-file key
		for n in 0 1 2; do fastqueue send emails hello --api-key-file token --url https://fastqueue-$n.fastqueue-peers:9080; done`)

	fewest := o.fewestReady(func() {
		o.shell.Run(`helm upgrade fastqueue fastqueue-1.0.0.tgz --values values.yaml --timeout 7m \
			--set image.tag=v2,apply.prune=true --set-json 'config.queues=[{"name": "emails"}, {"name": "new"}]'`)
	})
	if fewest != 2 {
		t.Errorf("at one time, only %d nodes were ready, want 2", fewest)
	}
	o.waitPods("the Job has replaced all pods", "0:fastqueue:v2 1:fastqueue:v2 2:fastqueue:v2")
	expect(t, o.admin("fastqueue receive emails --delete --wait 20s"), "before")
	if queues := o.admin("fastqueue queue list"); harness.Line(queues, "new") == "" || harness.Line(queues, "old") != "" {
		t.Errorf("want the queue new instead of old:\n%s", queues)
	}

	_, err := o.shell.Try(`helm upgrade fastqueue fastqueue-1.0.0.tgz --reuse-values \
		--set-json 'config.queues=[{"name": "emails", "max_atempts": 1}]'`)
	attempts := o.Kubectl("get", "job/fastqueue-apply", "--output=jsonpath={.status.failed}")
	if err == nil || !strings.Contains(err.Error(), "fastqueue-apply") || attempts != "1" {
		t.Errorf("a typo must fail the upgrade after one attempt, but there were %q: %v", attempts, err)
	}
	expect(t, o.Kubectl("logs", "job/fastqueue-apply"), "max_atempts")
}
