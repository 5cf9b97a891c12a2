//go:build system

package systemtest

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// startSeaweedFS starts an S3 server on this machine, and sets the variables of AWS for all later processes of the test.
func startSeaweedFS(t *testing.T) *minio.Client {
	t.Helper()
	weed, err := exec.LookPath(cmp.Or(os.Getenv("SEAWEEDFS"), "weed"))
	if err != nil {
		t.Fatalf("install SeaweedFS, and put its program weed on the PATH or in $SEAWEEDFS: %v", err)
	}
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	dir, address := t.TempDir(), freeAddress(t)
	for name, value := range map[string]string{
		"ACCESS_KEY_ID": "access", "SECRET_ACCESS_KEY": "secret", "REGION": "us-east-1", "ENDPOINT_URL": "http://" + address, "EC2_METADATA_DISABLED": "true",
		"CONFIG_FILE": os.DevNull, "SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		t.Setenv("AWS_"+name, value) // SeaweedFS creates its admin from the keys
	}
	port := func(address string) string {
		_, port, err := net.SplitHostPort(address)
		must(t, err)
		return port
	}
	args := []string{
		"-logtostderr", "server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.volumeSizeLimitMB=200", "-volume.max=30",
		"-s3", "-s3.port=" + port(address), "-s3.port.iceberg=0", "-s3.localSocket=" + filepath.Join(dir, "s"), "-filer.localSocket=" + filepath.Join(dir, "f"),
	}
	for _, flag := range []string{"master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc", "s3.port.grpc"} {
		args = append(args, "-"+flag+"="+port(freeAddress(t)))
	}
	startProcess(t, "SeaweedFS", weed, nil, args)
	s3, err := minio.New(address, &minio.Options{Creds: credentials.NewStaticV4("access", "secret", ""), Region: "us-east-1"})
	must(t, err)
	eventuallyWithin(t, 2*time.Minute, "SeaweedFS responds", func() error { _, err := s3.ListBuckets(t.Context()); return err })
	return s3
}

// sendRandom sends messages that cannot be compressed.
func (c *testCluster) sendRandom(count int) {
	c.t.Helper()
	body := make([]byte, 150_000)
	for range count {
		rand.Read(body)
		_, err := c.client(0).Send(c.t.Context(), "jobs", client.Message{Body: base64.StdEncoding.EncodeToString(body)})
		must(c.t, err)
	}
}

// waitBackup waits until each node knows of a backup that was planned after a time, and returns the planned time.
func (c *testCluster) waitBackup(after time.Time) (planned time.Time) {
	c.t.Helper()
	for _, n := range c.nodes {
		eventuallyWithin(c.t, 2*time.Minute, n.Name+" has a backup after "+after.String(), func() error {
			_, page, err := n.Get("/metrics")
			if err != nil {
				return err
			}
			var name string
			var seconds float64
			_, err = fmt.Sscan(line(page, "fastqueue_backup_last_success_timestamp_seconds"), &name, &seconds)
			if planned = time.Unix(int64(seconds), 0); err != nil || !planned.After(after) {
				time.Sleep(time.Second)
				return fmt.Errorf("the last one is of %s, %v", planned, err)
			}
			return nil
		})
	}
	return planned
}

func (c *testCluster) stopNodes() {
	for _, n := range c.nodes {
		n.term()
	}
	for _, n := range c.nodes {
		n.wait()
	}
}

// TestSystemBackupsInS3 lets four clusters share a prefix: one of 0.2, one that encrypts, an empty one and a restored one. The
// shortest schedule is a minute, so the test takes several.
func TestSystemBackupsInS3(t *testing.T) {
	const location, messages = "s3://backups/of/fastqueue", 130 // more than the 16 MiB of one part of an upload
	s3 := startSeaweedFS(t)
	must(t, s3.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{ObjectLocking: true}))
	recipient, identity := newBackupKey(t)
	schedule := func(keep string, more ...string) []string {
		return append([]string{"--backup-to", location, "--backup-every", "1m", "--backup-keep", keep}, more...)
	}
	id := func(c *testCluster) string {
		view, err := c.nodes[0].View(t.Context())
		must(t, err)
		return view.ClusterID
	}
	want := map[string][]int{} // ready messages in each backup, by cluster

	old := startClusterOf(t, release.Program(t, release.Level1), 1)
	old.createQueue("jobs", time.Minute)
	old.sendRandom(1)
	want[id(old)] = []int{1}
	old.stopNodes()
	old.nodes[0].Flags = schedule("1", "--backup-every", "100000h") // one backup, at once
	old.nodes[0].start()
	old.nodes[0].waitReady()
	old.waitBackup(time.Unix(0, 0))
	old.stopNodes()

	full, empty := startCluster(t, 3, schedule("2", "--backup-recipient", recipient)...), startCluster(t, 1, schedule("1")...)
	want[id(full)], want[id(empty)] = []int{messages, messages + 1}, []int{0}
	full.createQueue("jobs", time.Minute)
	full.sendRandom(messages)
	planned := full.waitBackup(time.Now())
	full.sendRandom(1)
	empty.waitBackup(full.waitBackup(planned).Add(-time.Second))
	eventually(t, "the clusters have deleted their old backups", func() error {
		if listed := full.listBackups(location); len(listed) != 4 {
			return fmt.Errorf("the backups are %+v", listed)
		}
		return nil
	})
	full.stopNodes()
	empty.stopNodes()

	restored := newTestCluster(t, plainBinary(t), 1, schedule("1", "--backup-every", "100000h")...)
	for _, b := range full.listBackups(location) {
		if b.Encrypted && b.Time.Equal(planned) {
			full.readyIn(b.Source, "--identity-file", identity, "--data-dir", restored.nodes[0].DataDir, "--node-name", restored.nodes[0].Name)
		}
	}
	must(t, restored.Open(t.Context()))
	want[id(restored)] = []int{messages}
	restored.waitBackup(time.Unix(0, 0))
	restored.stopNodes()

	got := map[string][]int{}
	for _, b := range full.listBackups(location) {
		got[b.ClusterID] = append(got[b.ClusterID], full.readyIn(b.Source, "--identity-file", identity, "--data-dir", t.TempDir()))
		if _, says, code := full.run("", "restore", b.Source, "--check"); (code != 0) != b.Encrypted || b.Encrypted != (len(want[b.ClusterID]) == 2) {
			t.Errorf("%+v without a key: code %d, %s", b, code, says)
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the backups have these messages: %v; want %v", got, want)
	}
	if _, says, code := full.run("", "restore", location, "--check", "--identity-file", identity); code != 0 || !strings.Contains(says, "several clusters") {
		t.Errorf("the newest backup: code %d, %s", code, says)
	}
	if _, says, code := full.run("", "restore", location+"/missing.fqb", "--check"); code == 0 || !strings.Contains(says, "does not exist") {
		t.Errorf("a missing backup: code %d, %s", code, says)
	}
	t.Setenv("AWS_SECRET_ACCESS_KEY", "wrong")
	if _, says, code := full.run("", "restore", location, "--list"); code == 0 || !strings.Contains(says, "signature") {
		t.Errorf("a wrong secret: code %d, %s", code, says)
	}
}
