//go:build system

package deploy

import (
	"strings"
	"testing"

	"filippo.io/age"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/kubernetes"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
	"github.com/fastqueue/fastqueue/systemtest/traffic"
)

// TestSystemKubeletRestore takes a backup under traffic, and restores it by the guide. Its first
// attempt names a backup that is missing.
func TestSystemKubeletRestore(t *testing.T) {
	t.Parallel()
	if !sandbox.Enter(t, kubernetes.MachinePrograms...) {
		return
	}
	o := startOperator(t)
	backups := o.machine.SharedClaim("backups")
	//lint:ignore SA1019 Users have keys of this kind.
	key, err := age.GenerateX25519Identity()
	must(t, err)
	o.Kubectl("create", "secret", "generic", "age", "--from-literal=key.txt="+key.String())
	o.addValues("backups: {existingClaim: backups}\nrestore: {identitySecret: age}\nextraArgs: [--log-store=bolt]")
	o.shell.Run("helm install fastqueue deploy/helm/fastqueue --values values.yaml")
	o.awaitVoters(3)

	// No worker runs yet, so these jobs exist only in the cluster and its backup.
	jobs := traffic.Start(t, o.clientConfig())
	var saved []string
	jobs.Undisturbed("the backup", func() {
		o.admin("fastqueue send jobs saved --create")
		saved = jobs.Confirmed()
		o.admin("fastqueue backup " + backups + "/good --backup-recipient " + key.Recipient().String() +
			"\nchown 65532 " + backups + "/good; fastqueue send jobs later")
	})

	steps := "set +e\n" // as in a terminal
	for _, block := range harness.BlocksOf(t, "docs/kubernetes.md#Restore a backup") {
		steps += block.Text + "\n"
	}
	jobs.Undisturbed("a restore without a backup", func() {
		_, err := o.shell.Try(strings.NewReplacer("s3://backups/fq/NAME", "/backups/missing", " 1h", " 10s").Replace(steps))
		if got := o.admin("fastqueue peek jobs"); err == nil || !strings.Contains(got, "later") {
			t.Fatalf("without a backup, the steps end with %v, and the queue has:\n%s", err, got)
		}
	})
	o.Kubectl("wait", "pod/fastqueue-check", "--for=jsonpath={.status.phase}=Failed", "--timeout=2m")
	expect(t, o.Kubectl("logs", "fastqueue-check"), "/backups/missing")
	o.Kubectl("delete", "pod,pvc", "fastqueue-check")
	jobs.StopSending()

	o.shell.Run(strings.ReplaceAll(steps, "s3://backups/fq/NAME", "/backups/good"))
	o.awaitVoters(3)
	got := o.admin("fastqueue cluster resume; fastqueue peek jobs")
	expect(t, got, "runs jobs again", "saved")
	if strings.Contains(got, "later") {
		t.Errorf("the cluster has a job that is newer than the backup:\n%s", got)
	}
	jobs.StartWorker()
	jobs.AwaitRuns(saved)
}
