//go:build system

package deploy

import (
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

const standbyHeading = "## A standby\n"

// TestSystemKubernetesStandby follows the guide, with both sites in one namespace.
func TestSystemKubernetesStandby(t *testing.T) {
	t.Parallel()
	k := startKubelet(t, "garbagecollector")
	k.linkDeploy()
	k.Kubectl("label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
	k.mustBash(`echo '{backups: {existingClaim: backups, keepDaily: 7}, extraArgs: [--drain-time=0s]}' >values.yaml
		helm install fastqueue deploy/helm/fastqueue --values values.yaml`)
	secret := k.secret("fastqueue")
	k.Kubectl("create", "secret", "generic", "own", "--from-literal=join-token="+secret["join-token"], "--from-literal=admin-password="+secret["admin-password"])
	await := func(pod, commands, want string) {
		t.Helper()
		env := []string{"FASTQUEUE_URL=http://" + k.addresses[pod], "FASTQUEUE_USERNAME=admin", "FASTQUEUE_PASSWORD=" + secret["admin-password"], "WANT=" + want}
		k.mustBash(`for try in {1..60}; do if (`+commands+`) 2>&1 | tee out | grep "$WANT"; then exit; fi; sleep 1; done; cat out; exit 1`, env...)
	}
	_, guide, _ := strings.Cut(fixture.RepositoryFile(t, "docs/kubernetes.md"), standbyHeading)
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(guide, -1)
	if len(blocks) != 3 {
		t.Fatalf("the guide has %d blocks of commands", len(blocks))
	}

	await("fastqueue-0", "fastqueue send jobs saved --create && echo sent", "sent")
	k.mustBash(blocks[0][1] + blocks[1][1] + "deploy/kubernetes_update.sh fastqueue-standby")
	await("fastqueue-0", "fastqueue cluster status", "3 of 3 voters up.* The standby fastqueue-standby-0 is less than a second behind")
	if got := k.Kubectl("get", "services,networkpolicies", "--selector=app=fastqueue-standby", "--output=jsonpath={..metadata.name} {..cidr}"); got !=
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
		if _, err := k.Run("helm", append(strings.Fields(args), chart)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("helm %s: %v, want an error with %q", args, err, want)
		}
	}

	k.mustBash("helm uninstall fastqueue --wait\n" + blocks[2][1])
	k.until("the second site has three nodes", func() bool { return len(k.ready()) == 3 && k.addresses["second-fastqueue-0"] != "" })
	await("second-fastqueue-0", "fastqueue cluster status", "3 of 3 voters up.* are paused")
	await("second-fastqueue-0", "fastqueue cluster resume && fastqueue receive jobs", "saved")
}
