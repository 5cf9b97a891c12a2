//go:build system

package deploy

import (
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
)

// TestSystemKubeletStandby follows the guide, with both sites in one namespace.
func TestSystemKubeletStandby(t *testing.T) {
	t.Parallel()
	if !sandbox.Enter(t, kubernetes.MachinePrograms...) {
		return
	}
	blocks := harness.BlocksOf(t, "docs/kubernetes.md#A standby")
	if len(blocks) != 3 {
		t.Fatalf("the guide has %d blocks of commands", len(blocks))
	}
	firstSite, secondSite, failOver := blocks[0].Text, blocks[1].Text, blocks[2].Text
	o := startOperator(t)
	o.machine.SharedClaim("backups")
	o.addValues("backups: {existingClaim: backups, keepDaily: 7}\nextraArgs: [--drain-time=0s]")
	o.shell.Run("helm install fastqueue deploy/helm/fastqueue --values values.yaml")
	o.awaitVoters(3)
	secret := o.secret("fastqueue")
	o.Kubectl("create", "secret", "generic", "own", "--from-literal=join-token="+secret["join-token"], "--from-literal=admin-password="+secret["admin-password"])
	statusSays := func(service, want string) {
		t.Helper()
		o.machine.Await(o.asAdmin(service, "own") + "fastqueue cluster status | tee /dev/stderr | grep '" + want + "'")
	}

	o.admin("fastqueue send jobs saved --create")
	o.shell.Run(firstSite)
	o.shell.Run(secondSite + "\ndeploy/kubernetes_update.sh fastqueue-standby")
	statusSays("fastqueue", "3 of 3 voters up.* The standby fastqueue-standby-0 is less than a second behind")
	if got := o.Kubectl("get", "services,networkpolicies", "--selector=app=fastqueue-standby", "--output=jsonpath={..metadata.name} {..cidr}"); got !=
		"fastqueue-standby-peers fastqueue-standby 10.1.0.0/16" {
		t.Errorf("the standby has the Services and policies %s", got)
	}
	for want, args := range map[string]string{
		"cannot change between": "upgrade fastqueue --reuse-values --set=existingSecret=own,standby.of={a:1}",
		"its own release":       "upgrade fastqueue-standby --reset-values --set=existingSecret=own",
		"needs existingSecret":  "install other --set=standby.of={a:1}",
		"needs networkPolicy":   "install other --set=existingSecret=own,standby.of={a:1}",
		"needs peerDomain":      "install other --set=existingSecret=own,standby.of={a:1},networkPolicy.enabled=false",
		"/standby/of":           "install other --set=standby.of={no-port}",
	} {
		if _, err := o.Run("helm", append(strings.Fields(args), chart)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("helm %s: %v, want an error with %q", args, err, want)
		}
	}

	o.shell.Run("helm uninstall fastqueue --wait && kubectl wait pods --selector app=fastqueue --for delete --timeout 2m")
	o.shell.Run(failOver)
	statusSays("second-fastqueue", "3 of 3 voters up.* are paused")
	expect(t, o.machine.Await(o.asAdmin("second-fastqueue", "own")+"fastqueue cluster resume && fastqueue receive jobs"), "saved")
}
