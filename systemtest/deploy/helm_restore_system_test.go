//go:build system

package deploy

import (
	"regexp"
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

const restoreHeading = "## Restore a backup\n"

// TestSystemKubernetesRestore follows the guide under Pod Security "restricted", first with a backup that is missing.
func TestSystemKubernetesRestore(t *testing.T) {
	t.Parallel()
	k := startKubelet(t, "garbagecollector")
	k.linkDeploy()
	//lint:ignore SA1019 Users have keys of this kind.
	key, err := age.GenerateX25519Identity()
	must(t, err)
	k.Kubectl("label", "namespace/default", "pod-security.kubernetes.io/enforce=restricted")
	k.Kubectl("create", "secret", "generic", "age", "--from-literal=key.txt="+key.String())
	k.mustBash(`echo '{backups: {existingClaim: backups}, restore: {identitySecret: age}, extraArgs: [--log-store=bolt]}' >values.yaml
		helm install fastqueue deploy/helm/fastqueue --values values.yaml`)
	client := func(commands string) string {
		return k.mustBash(commands, "FASTQUEUE_URL=http://"+k.service(), "FASTQUEUE_USERNAME=admin", "FASTQUEUE_PASSWORD="+k.secret("fastqueue")["admin-password"])
	}
	client("fastqueue send jobs saved --create; fastqueue backup backups/good --backup-recipient " + key.Recipient().String() + "; fastqueue send jobs later")

	_, guide, _ := strings.Cut(fixture.RepositoryFile(t, "docs/kubernetes.md"), restoreHeading)
	guide, _, _ = strings.Cut(guide, standbyHeading)
	steps := "set +e\n" // as in a terminal
	for _, block := range regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(guide, -1) {
		steps += block[1]
	}
	_, code := k.bash(strings.NewReplacer("s3://backups/fq/NAME", "/backups/missing", " 1h", " 10s").Replace(steps))
	if got := client("fastqueue peek jobs"); code == 0 || !strings.Contains(got, "later") {
		t.Fatalf("without a backup, the steps end with code %d, and the queue has:\n%s", code, got)
	}
	k.Kubectl("delete", "pod,pvc", "fastqueue-check")

	k.mustBash(strings.ReplaceAll(steps, "s3://backups/fq/NAME", "/backups/good"))
	k.until("all nodes are ready", func() bool { return len(k.ready()) == 3 })
	got := client("fastqueue cluster status --wait; fastqueue cluster resume; fastqueue peek jobs")
	if !strings.Contains(got, "runs jobs again") {
		t.Errorf("the restored cluster was not paused:\n%s", got)
	}
	if !strings.Contains(got, "3 of 3 voters up") || !strings.Contains(got, "saved") || strings.Contains(got, "later") {
		t.Errorf("want three nodes with the message of the backup alone:\n%s", got)
	}
}
