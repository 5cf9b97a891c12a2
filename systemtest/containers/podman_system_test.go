//go:build system

package containers

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/sandbox"
)

func TestMain(m *testing.M) { harness.Main(m) }

var must = harness.Must

const (
	image         = "docker.io/library/fastqueue:latest" // the name in compose.yaml
	adminPassword = "the first password"
	joinToken     = "a-join-token-that-is-long-enough-for-a-cluster"
	startTime     = 2 * time.Minute
)

// podman is a shell in a sandbox whose Podman has the image of the working tree.
type podman struct {
	*sandbox.Shell
	t *testing.T
}

// enterPodman returns nil outside of the sandbox, after the test has run inside.
func enterPodman(t *testing.T, programs ...string) *podman {
	t.Helper()
	if !sandbox.Enter(t, append(programs, "podman", "runc", "buildah")...) {
		return nil
	}
	p := &podman{sandbox.NewShell(t), t}
	// A sandbox has no systemd, and may be unable to raise its limits.
	settings := fmt.Sprintf(`[containers]
default_ulimits = ["nofile=%d:%[1]d", "nproc=4096:4096"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "file"
[network]
network_backend = "cni"
`, mostOpenFiles(t))
	p.Env = append(p.Env, "CONTAINERS_CONF="+p.write("containers.conf", settings))
	p.Run("podman load --quiet --input " + sandbox.Image(t, "../..", harness.Program(t), "latest"))
	p.Run("podman tag fastqueue:latest " + image)
	return p
}

func mostOpenFiles(t *testing.T) uint64 {
	t.Helper()
	var limit syscall.Rlimit
	must(t, syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit))
	return limit.Max
}

// write creates a file in the shell's directory, and returns its path.
func (p *podman) write(name, text string) string {
	p.t.Helper()
	path := filepath.Join(p.Dir, name)
	must(p.t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

// container is a node with the restrictions that the chart gives to a pod.
type container struct {
	*podman
	name, url string
}

// startNodes runs a cluster on the sandbox's loopback device until the test ends. runFlags are for "podman run".
func (p *podman) startNodes(t *testing.T, count int, runFlags string) (all []container) {
	t.Helper()
	shell := *p.Shell
	shell.T = t
	p = &podman{&shell, t}
	var peers []string
	for i := range count {
		peers = append(peers, fmt.Sprintf("127.0.0.1:%d", 9081+100*i))
	}
	for i, peer := range peers {
		address := fmt.Sprintf("127.0.0.1:%d", 9080+100*i)
		c := container{p, fmt.Sprint("n", i+1), "http://" + address}
		t.Cleanup(c.remove)
		p.Run(fmt.Sprintf(`podman run --detach --name %s --network host --volume /data %s \
			--read-only --cap-drop ALL --security-opt no-new-privileges \
			--env FASTQUEUE_ADMIN_PASSWORD='%s' --env FASTQUEUE_JOIN_TOKEN=%s %s \
			serve --node-name %[1]s --http-addr %[6]s --cluster-addr %s --peers %s --log-format json`,
			c.name, runFlags, adminPassword, joinToken, image, address, peer, strings.Join(peers, ",")))
		all = append(all, c)
	}
	for _, c := range all {
		waitReady(t, c.url)
	}
	return all
}

func (c container) remove() {
	if c.t.Failed() {
		log, _ := c.Try("podman logs --tail 10 " + c.name + " 2>&1") // there is none if it has not started
		c.t.Logf("the log of %s ends with:\n%s", c.name, log)
	}
	c.Run("podman rm --force --ignore --time 0 --volumes " + c.name)
}

func (c container) inspect(format string) string {
	c.t.Helper()
	return c.Run(fmt.Sprintf("podman inspect --format '%s' %s", format, c.name))
}

func waitReady(t *testing.T, url string) {
	t.Helper()
	harness.EventuallyWithin(t, startTime, url+" is ready", func() error {
		response, err := (&http.Client{Timeout: 5 * time.Second}).Get(url + "/readyz")
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("status %d", response.StatusCode)
		}
		return nil
	})
}

func newAdmin(t *testing.T, url string) *client.Client {
	t.Helper()
	admin, err := client.New(client.Config{URLs: []string{url}, Username: "admin", Password: adminPassword, RetryTimeout: time.Minute})
	must(t, err)
	t.Cleanup(admin.Close)
	return admin
}
