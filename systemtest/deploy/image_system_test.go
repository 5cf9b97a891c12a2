//go:build system

package deploy

import (
	"debug/elf"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/asroot"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemImageServes runs the image without Docker: its user and command, in a root directory with only the files that the
// Dockerfile copies.
func TestSystemImageServes(t *testing.T) {
	t.Parallel()
	asroot.Require(t, "for chroot")
	bucket, uploads := startBucket(t)
	i := buildImage(t, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: bucket.Certificate().Raw}))
	c := harness.NewCluster(t, harness.Program(t), 1)
	n := c.Members[0]
	start := func(flags ...string) {
		// The ports of the image may be taken on this machine, which is not a container.
		cmd := i.command(append(append(flags, i.Cmd...), "--http-addr", n.HTTP, "--cluster-addr", n.Peer)...)
		cmd.Env = append(cmd.Env, "AWS_ENDPOINT_URL="+bucket.URL, "AWS_REGION=eu-central-1", "AWS_ACCESS_KEY_ID=key",
			"AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true")
		must(t, n.StartCommand(cmd))
		n.MustWaitReady()
	}
	start()
	createQueueAs(c, n, "orders")
	_, err := n.API().Send(t.Context(), "orders", client.Message{Body: "kept"})
	must(t, err)

	t.Run("every user can check a backup", func(t *testing.T) {
		backup := filepath.Join(t.TempDir(), "cluster.fqb")
		must(t, c.LogIn(t.Context()))
		c.MustRun("backup", backup)
		for _, user := range []uint32{i.user.Uid, 1000} { // docker run --user
			file, err := os.Open(backup)
			must(t, err)
			defer file.Close()
			check := i.command("restore", "-", "--check")
			check.Stdin, check.SysProcAttr.Credential = file, &syscall.Credential{Uid: user, Gid: user}
			if out, err := check.CombinedOutput(); err != nil || !strings.Contains(string(out), "1 ready") {
				t.Errorf("restore --check as user %d: %v\n%s", user, err, out)
			}
		}
	})

	n.MustTerminate()
	if code := n.Wait(); code != 0 {
		t.Errorf("ended with code %d, want 0", code)
	}
	start("--backup-to=s3://backups/orders", "--backup-every=1m")
	got, err := n.API().Receive(t.Context(), "orders", client.ReceiveOptions{Wait: 5 * time.Second})
	if err != nil || len(got) != 1 || got[0].Body != "kept" {
		t.Errorf("after a restart received %+v, %v; want what was sent before", got, err)
	}
	harness.Eventually(t, "a backup arrives over HTTPS", func() error {
		if uploads.Load() == 0 {
			return fmt.Errorf("no upload to %s", bucket.URL)
		}
		return nil
	})
}

// startBucket starts an S3 server with HTTPS that counts uploads and keeps nothing.
func startBucket(t *testing.T) (*httptest.Server, *atomic.Int64) {
	var uploads atomic.Int64
	s := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPut {
			fmt.Fprint(w, "<ListBucketResult></ListBucketResult>")
		} else if size, err := io.Copy(io.Discard, r.Body); err == nil && size > 0 {
			uploads.Add(1)
		}
	}))
	t.Cleanup(s.Close)
	return s, &uploads
}

// image is the last stage of the Dockerfile as a directory.
type image struct {
	fixture.Image
	root string
	user *syscall.Credential
}

// buildImage runs the commands of the Dockerfile that write to /out, and copies what the last stage copies. The build stage
// trusts one certificate authority.
func buildImage(t *testing.T, authority []byte) image {
	t.Helper()
	i, stage := image{Image: fixture.ReadImage(t), root: t.TempDir()}, t.TempDir()
	user, group, _ := strings.Cut(i.User, ":")
	i.user = &syscall.Credential{Uid: number(t, user), Gid: number(t, group)}
	bash := func(command string) {
		t.Helper()
		cmd := exec.Command("bash", "-ec", "umask 022; "+command)
		cmd.Dir = "../.."
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, out)
		}
	}
	bash(fmt.Sprintf("chmod 755 %s; mkdir -p %s/out %[2]s/etc/ssl/certs", i.root, stage))
	must(t, os.WriteFile(stage+"/etc/ssl/certs/ca-certificates.crt", authority, 0o644))
	for _, run := range regexp.MustCompile(`(?m)^RUN (.*/out/.*)$`).FindAllStringSubmatch(fixture.RepositoryFile(t, "deploy/Dockerfile"), -1) {
		bash(strings.ReplaceAll(run[1], "/out/", stage+"/out/"))
	}
	for path, how := range i.Copied {
		words := strings.Fields(how)
		source, target := stage+words[len(words)-1], i.root+path
		// COPY takes the content of a directory, but not its mode.
		bash(fmt.Sprintf(`if [ -d %s ]; then mkdir -p %s; find %[1]s -mindepth 1 -maxdepth 1 -exec cp -a {} %[2]s \;
			else mkdir -p %[3]s; cp -a %[1]s %[2]s; fi`, source, target, filepath.Dir(target)))
		if owner, ok := strings.CutPrefix(words[len(words)-2], "--chown="); ok {
			bash("chown -R " + owner + " " + target)
		}
	}
	binary, err := elf.Open(filepath.Join(i.root, i.Entrypoint[0]))
	must(t, err)
	defer binary.Close()
	for _, p := range binary.Progs {
		if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
			t.Fatal("the binary is not static")
		}
	}
	return i
}

// command is what "docker run" starts.
func (i image) command(args ...string) *exec.Cmd {
	cmd := exec.Command(i.Entrypoint[0], args...)
	cmd.Dir, cmd.Env = "/", harness.Environment()
	for name, value := range i.Env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	cmd.SysProcAttr = nodes.DiesWithParent()
	cmd.SysProcAttr.Chroot, cmd.SysProcAttr.Credential = i.root, i.user
	return cmd
}

func createQueueAs(c *harness.Cluster, n *harness.Node, name string) {
	c.T.Helper()
	if _, err := n.API().CreateQueue(c.T.Context(), name, client.QueueSettings{}); err != nil {
		c.T.Fatal(err)
	}
}

func number(t *testing.T, text string) uint32 {
	t.Helper()
	n, err := strconv.ParseUint(text, 10, 32)
	must(t, err)
	return uint32(n)
}
