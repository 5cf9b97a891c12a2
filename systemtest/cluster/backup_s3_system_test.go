//go:build system

package cluster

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
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// startSeaweedFS starts an S3 server on this machine, and returns the variables of AWS with which programs use it.
func startSeaweedFS(t *testing.T) (s3 *minio.Client, env []string) {
	t.Helper()
	weed, err := exec.LookPath(cmp.Or(os.Getenv("SEAWEEDFS"), "weed"))
	if err != nil {
		t.Fatalf("install SeaweedFS, and put its program weed on the PATH or in $SEAWEEDFS: %v", err)
	}
	for _, entry := range os.Environ() {
		if name, _, _ := strings.Cut(entry, "="); strings.HasPrefix(name, "AWS_") {
			env = append(env, name+"=")
		}
	}
	dir, address := t.TempDir(), fixture.FreeAddress(t)
	for name, value := range map[string]string{
		"ACCESS_KEY_ID": "access", "SECRET_ACCESS_KEY": "secret", "REGION": "us-east-1", "ENDPOINT_URL": "http://" + address, "EC2_METADATA_DISABLED": "true",
		"CONFIG_FILE": os.DevNull, "SHARED_CREDENTIALS_FILE": os.DevNull,
	} {
		env = append(env, "AWS_"+name+"="+value) // SeaweedFS creates its admin from the keys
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
		args = append(args, "-"+flag+"="+port(fixture.FreeAddress(t)))
	}
	harness.StartProcess(t, "SeaweedFS", weed, env, args)
	s3, err = minio.New(address, &minio.Options{Creds: credentials.NewStaticV4("access", "secret", ""), Region: "us-east-1"})
	must(t, err)
	harness.EventuallyWithin(t, 2*time.Minute, "SeaweedFS responds", func() error { _, err := s3.ListBuckets(t.Context()); return err })
	return s3, env
}

// sendRandom sends messages that cannot be compressed.
func sendRandom(c *harness.Cluster, count int) {
	c.T.Helper()
	body := make([]byte, 150_000)
	for range count {
		rand.Read(body)
		_, err := c.Client(0).Send(c.T.Context(), "jobs", client.Message{Body: base64.StdEncoding.EncodeToString(body)})
		must(c.T, err)
	}
}

// waitBackup waits until each node knows of a backup that was planned after a time, and returns the planned time.
func waitBackup(c *harness.Cluster, after time.Time) (planned time.Time) {
	c.T.Helper()
	for _, n := range c.Members {
		harness.EventuallyWithin(c.T, 2*time.Minute, n.Name+" has a backup after "+after.String(), func() error {
			_, page, err := n.Get("/metrics")
			if err != nil {
				return err
			}
			var name string
			var seconds float64
			_, err = fmt.Sscan(harness.Line(page, "fastqueue_backup_last_success_timestamp_seconds"), &name, &seconds)
			if planned = time.Unix(int64(seconds), 0); err != nil || !planned.After(after) {
				time.Sleep(time.Second)
				return fmt.Errorf("the last one is of %s, %v", planned, err)
			}
			return nil
		})
	}
	return planned
}

func stopNodes(c *harness.Cluster) {
	for _, n := range c.Members {
		n.MustTerminate()
	}
	for _, n := range c.Members {
		n.Wait()
	}
}

// TestSystemBackupsInS3 lets four clusters share a prefix: one of the latest release, one that encrypts, an empty one and a restored
// one. The shortest schedule is a minute, so the test takes several.
func TestSystemBackupsInS3(t *testing.T) {
	t.Parallel()
	const location, messages = "s3://backups/of/fastqueue", 130 // more than the 16 MiB of one part of an upload
	s3, env := startSeaweedFS(t)
	prepare := func(program string, size int, flags ...string) *harness.Cluster {
		c := harness.NewCluster(t, program, size, flags...)
		c.Env = env
		for _, n := range c.Members {
			n.Env = append(n.Env, env...)
		}
		return c
	}
	start := func(program string, size int, flags ...string) *harness.Cluster {
		c := prepare(program, size, flags...)
		must(t, c.Open(t.Context()))
		return c
	}
	must(t, s3.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{ObjectLocking: true}))
	recipient, identity := newBackupKey(t)
	schedule := func(keep string, more ...string) []string {
		return append([]string{"--backup-to", location, "--backup-every", "1m", "--backup-keep", keep}, more...)
	}
	id := func(c *harness.Cluster) string {
		view, err := c.Members[0].View(t.Context())
		must(t, err)
		return view.ClusterID
	}
	want := map[string][]int{} // ready messages in each backup, by cluster

	old := start(release.Program(t, release.Latest), 1)
	old.MustCreateQueue("jobs", time.Minute)
	sendRandom(old, 1)
	want[id(old)] = []int{1}
	stopNodes(old)
	old.Members[0].Flags = schedule("1", "--backup-every", "100000h") // one backup, at once
	old.Members[0].MustStart()
	old.Members[0].MustWaitReady()
	waitBackup(old, time.Unix(0, 0))
	stopNodes(old)

	full, empty := start(harness.Program(t), 3, schedule("2", "--backup-recipient", recipient)...), start(harness.Program(t), 1, schedule("1")...)
	want[id(full)], want[id(empty)] = []int{messages, messages + 1}, []int{0}
	full.MustCreateQueue("jobs", time.Minute)
	sendRandom(full, messages)
	planned := waitBackup(full, time.Now())
	sendRandom(full, 1)
	waitBackup(empty, waitBackup(full, planned).Add(-time.Second))
	harness.Eventually(t, "the clusters have deleted their old backups", func() error {
		if listed := listBackups(full, location); len(listed) != 4 {
			return fmt.Errorf("the backups are %+v", listed)
		}
		return nil
	})
	stopNodes(full)
	stopNodes(empty)

	restored := prepare(harness.Program(t), 1, schedule("1", "--backup-every", "100000h")...)
	for _, b := range listBackups(full, location) {
		if b.Encrypted && b.Time.Equal(planned) {
			readyIn(full, b.Source, "--identity-file", identity, "--data-dir", restored.Members[0].DataDir, "--node-name", restored.Members[0].Name)
		}
	}
	must(t, restored.Open(t.Context()))
	want[id(restored)] = []int{messages}
	waitBackup(restored, time.Unix(0, 0))
	stopNodes(restored)

	got := map[string][]int{}
	for _, b := range listBackups(full, location) {
		got[b.ClusterID] = append(got[b.ClusterID], readyIn(full, b.Source, "--identity-file", identity, "--data-dir", t.TempDir()))
		if _, says, code := full.Run("", "restore", b.Source, "--check"); (code != 0) != b.Encrypted || b.Encrypted != (len(want[b.ClusterID]) == 2) {
			t.Errorf("%+v without a key: code %d, %s", b, code, says)
		}
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the backups have these messages: %v; want %v", got, want)
	}
	if _, says, code := full.Run("", "restore", location, "--check", "--identity-file", identity); code != 0 || !strings.Contains(says, "several clusters") {
		t.Errorf("the newest backup: code %d, %s", code, says)
	}
	if _, says, code := full.Run("", "restore", location+"/missing.fqb", "--check"); code == 0 || !strings.Contains(says, "does not exist") {
		t.Errorf("a missing backup: code %d, %s", code, says)
	}
	full.Env = append(full.Env, "AWS_SECRET_ACCESS_KEY=wrong")
	if _, says, code := full.Run("", "restore", location, "--list"); code == 0 || !strings.Contains(says, "signature") {
		t.Errorf("a wrong secret: code %d, %s", code, says)
	}
}
