//go:build system && linux

package sandbox

import (
	"bufio"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/fastqueue/fastqueue/systemtest/asroot"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

var ending = flag.String("ending", "", "makes TestSystemSandboxLeavesNothing the test that ends in this way")

func TestMain(m *testing.M) { harness.Main(m) }

func TestSystemSandboxIsAMachineOfItsOwn(t *testing.T) {
	t.Parallel()
	files := []string{"/etc/sandbox-test", "/run/sandbox-test", "/var/lib/sandbox-test", "/var/tmp/sandbox-test"}
	if !Enter(t) {
		for _, path := range files {
			if os.Remove(path) == nil {
				t.Errorf("the sandbox has written %s of the real machine", path)
			}
		}
		return
	}
	for _, path := range files {
		harness.Must(t, os.WriteFile(path, nil, 0o600))
	}
	devices, err := net.Interfaces()
	harness.Must(t, err)
	for _, device := range devices {
		if up := device.Flags&net.FlagUp != 0; up != (device.Name == "lo") {
			t.Errorf("the device %s is up: %t", device.Name, up)
		}
	}
	for path, want := range map[string]error{
		"/proc/sys/kernel/panic": unix.EROFS, "/proc/sys/vm/overcommit_memory": unix.EROFS,
		"/proc/sys/fs/file-max": unix.EROFS, "/sys/kernel": unix.EROFS, "/proc/sys/net/ipv4/ip_forward": nil,
	} {
		if err := unix.Access(path, unix.W_OK); !errors.Is(err, want) {
			t.Errorf("access to %s: %v, want %v", path, err, want)
		}
	}
	for line := range strings.Lines(harness.ReadText(t, "/proc/self/cgroup")) {
		if !strings.HasSuffix(line, ":/\n") && line != "0::/test\n" {
			t.Errorf("the sandbox sees the cgroup %s", line)
		}
	}
	if got := NewShell(t).Run("fastqueue version"); !strings.Contains(got, "fastqueue") {
		t.Errorf("the program printed %q", got)
	}
}

func TestSystemSandboxLeavesNothing(t *testing.T) {
	t.Parallel()
	if *ending != "" {
		endBadly(t)
		return
	}
	asroot.Require(t, "for its namespaces")
	for _, how := range []string{"failure", "kill"} {
		t.Run(how, func(t *testing.T) {
			tmp := t.TempDir()
			test := self("test", "-test.v", "-test.run=^TestSystemSandboxLeavesNothing$", "-ending="+how,
				"-program="+harness.Program(t))
			test.Env, test.Stdout = append(os.Environ(), "TMPDIR="+tmp), nil
			test.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
			output, err := test.StdoutPipe()
			harness.Must(t, err)
			harness.Must(t, test.Start())
			lines := bufio.NewScanner(output)
			for lines.Scan() && !strings.Contains(lines.Text(), "waiting in the sandbox") {
			}
			traces := tracesIn(t, tmp)
			if how == "kill" {
				harness.Must(t, syscall.Kill(-test.Process.Pid, syscall.SIGKILL))
			} else {
				harness.Must(t, os.WriteFile(filepath.Join(traces[0], "tmp", "fail"), nil, 0o600))
			}
			for lines.Scan() {
			}
			if err := test.Wait(); err == nil {
				t.Error("the test has passed")
			}
			// The kernel removes no cgroup that has a process.
			harness.Eventually(t, "the sandbox is gone", func() error {
				for _, path := range traces {
					if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
						return fmt.Errorf("%s exists", path)
					}
				}
				return nil
			})
		})
	}
}

// endBadly leaves a daemon, a mount and a cgroup behind, and fails when it is told to.
func endBadly(t *testing.T) {
	if !Enter(t) {
		return
	}
	daemon := exec.Command("sleep", "600")
	daemon.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	harness.Must(t, daemon.Start())
	harness.Must(t, mount("tmpfs", "/var/log", "tmpfs", 0, ""))
	hierarchies, err := readHierarchies()
	harness.Must(t, err)
	harness.Must(t, os.MkdirAll(filepath.Join(hierarchies[0].own, "pod", "container"), 0o755))
	t.Log("waiting in the sandbox")
	harness.EventuallyWithin(t, 5*time.Minute, "the order to fail", func() error {
		_, err := os.Stat("/var/tmp/fail")
		return err
	})
	t.Fail()
}

// tracesIn returns the directory of the one sandbox in tmp, followed by its cgroups.
func tracesIn(t *testing.T, tmp string) []string {
	t.Helper()
	traces, err := filepath.Glob(filepath.Join(tmp, "fastqueue-sandbox-*"))
	if err != nil || len(traces) != 1 {
		t.Fatalf("want one sandbox, found %q (%v)", traces, err)
	}
	hierarchies, err := readHierarchies()
	harness.Must(t, err)
	for _, h := range hierarchies {
		cgroup := filepath.Join(h.own, filepath.Base(traces[0]))
		_, err := os.Stat(cgroup)
		harness.Must(t, err)
		traces = append(traces, cgroup)
	}
	return traces
}

func TestSystemSandboxBuildsAnImage(t *testing.T) {
	t.Parallel()
	if !Enter(t, "buildah") {
		return
	}
	image := Image(t, "../..", harness.Program(t), "v1")
	if got := NewShell(t).Run("tar -xOf " + image + " manifest.json"); !strings.Contains(got, `fastqueue:v1"`) {
		t.Errorf("the image has the manifest %s", got)
	}
}
