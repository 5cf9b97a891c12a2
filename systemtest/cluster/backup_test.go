//go:build long || system

package cluster

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// newBackupKey returns a public key of age, and the file with its secret key.
func newBackupKey(t *testing.T) (recipient, identityFile string) {
	t.Helper()
	//lint:ignore SA1019 Users have keys of this kind.
	key, err := age.GenerateX25519Identity()
	must(t, err)
	identityFile = filepath.Join(t.TempDir(), "key.txt")
	must(t, os.WriteFile(identityFile, []byte(key.String()+"\n"), 0o600))
	return key.Recipient().String(), identityFile
}

// listedBackup is a line of "restore --list".
type listedBackup struct {
	Time      time.Time
	ClusterID string `json:"cluster_id"`
	Source    string
	Encrypted bool
}

func listBackups(c *harness.Cluster, location string) []listedBackup {
	c.T.Helper()
	var list struct{ Backups []listedBackup }
	must(c.T, json.Unmarshal([]byte(c.MustRun("restore", location, "--list", "-o", "json")), &list))
	return list.Backups
}

// readyIn returns the number of ready messages that "restore" reports.
func readyIn(c *harness.Cluster, source string, flags ...string) int {
	c.T.Helper()
	var content struct{ Ready int }
	must(c.T, json.Unmarshal([]byte(c.MustRun(append([]string{"restore", source, "-o", "json"}, flags...)...)), &content))
	return content.Ready
}

func TestEncryptedAndListedBackups(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 1)
	c.MustCreateQueue("jobs", time.Minute)
	recipient, identity := newBackupKey(t)
	_, otherIdentity := newBackupKey(t)
	dir := t.TempDir()
	older, newer := filepath.Join(dir, "2026-01-01T00-00-00Z.fqb"), filepath.Join(dir, "2026-01-02T00-00-00Z-aa.fqb.age")
	c.MustRun("backup", older)
	_, err := c.Client(0).Send(t.Context(), "jobs", client.Message{Body: "job"})
	must(t, err)
	c.MustRun("backup", newer, "--backup-recipient", recipient)

	view, err := c.Members[0].View(t.Context())
	must(t, err)
	listed := listBackups(c, dir)
	if len(listed) != 2 || listed[0].Source != older || listed[0].ClusterID != view.ClusterID || listed[1].Source != newer || !listed[1].Encrypted {
		t.Errorf("the list is %+v", listed)
	}
	if readyIn(c, older, "--check", "--identity-file", identity) != 0 || readyIn(c, newer, "--data-dir", t.TempDir(), "--identity-file", identity) != 1 {
		t.Error("a backup has the messages of the other one")
	}
	piped := c.MustRun("backup", "-", "--backup-recipient", recipient)
	if out, says, code := c.Run(piped, "restore", "-", "--check", "--identity-file", identity); code != 0 || !strings.Contains(out, "1 ready") {
		t.Errorf("through a pipe: %s%s", out, says)
	}
	if out, says, code := c.Run("", "restore", dir, "--check", "--identity-file", identity); code != 0 || !strings.Contains(out, "1 ready") || !strings.Contains(says, "several clusters") {
		t.Errorf("the newest backup: %s%s", out, says)
	}

	stored, err := os.ReadFile(newer)
	must(t, err)
	if bytes.Contains(stored, []byte(view.ClusterID)) {
		t.Error("the encrypted backup is readable")
	}
	cut, target := filepath.Join(t.TempDir(), "cut.fqb.age"), t.TempDir()
	must(t, os.WriteFile(cut, stored[:len(stored)-1], 0o600))
	must(t, os.Truncate(older, 1000))
	for want, args := range map[string][]string{
		"give the file with its secret key": {"restore", newer, "--data-dir", target},
		"encrypted for other keys":          {"restore", newer, "--data-dir", target, "--identity-file", otherIdentity},
		"incomplete or damaged":             {"restore", cut, "--data-dir", target, "--identity-file", identity},
		"no complete backup":                {"restore", older, "--data-dir", target},
		"gs:// is not supported":            {"restore", "gs://bucket/prefix", "--data-dir", target},
		"has no backups":                    {"restore", target, "--list"},
		"is not a directory":                {"restore", filepath.Join(target, "missing"), "--list"},
		"is not the data directory":         {"restore", target, "--check"},
		"--backup-recipient is empty":       {"backup", filepath.Join(target, "new"), "--backup-recipient", ""},
		"s3:// is not a file":               {"backup", "s3://bucket/new.fqb"},
	} {
		if _, says, code := c.Run("", args...); code == 0 || !strings.Contains(says, want) {
			t.Errorf("%q ended with code %d: %s; want %q", args, code, says, want)
		}
		if left, err := os.ReadDir(target); err != nil || len(left) > 0 {
			t.Fatalf("%q has left %v, %v", args, left, err)
		}
	}
}
