//go:build system

package deploy

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// terminal runs shell commands in a directory or on a machine.
type terminal struct {
	t      *testing.T
	enter  []string // the command that starts bash
	before string   // runs before the commands
}

// run runs commands that must succeed, and returns all that they print.
func (s terminal) run(commands string) string {
	s.t.Helper()
	args := append(s.enter[1:len(s.enter):len(s.enter)], "bash", "-euo", "pipefail", "-c", s.before+"\n"+commands)
	out, err := exec.CommandContext(s.t.Context(), s.enter[0], args...).CombinedOutput()
	if err != nil {
		s.t.Fatalf("%s\n%v\n%s", commands, err, harness.Tail(string(out), 4000))
	}
	return strings.TrimSpace(string(out))
}

// prints runs commands that must print these lines, among others.
func (s terminal) prints(commands string, lines ...string) {
	s.t.Helper()
	out := s.run(commands)
	for _, line := range lines {
		if !strings.Contains("\n"+out+"\n", "\n"+line+"\n") {
			s.t.Errorf("%s\nprints\n%s\nwant the line %q", commands, harness.Tail(out, 4000), line)
		}
	}
}

// inDirectory returns a terminal on this machine.
func inDirectory(t *testing.T, dir string) terminal {
	return terminal{t: t, enter: []string{"env", "--chdir", dir}}
}

// debianRoot returns the files of a small Debian system, which stay in the user's cache directory.
func debianRoot(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	must(t, err)
	root := filepath.Join(cache, "fastqueue", "debian-12")
	if _, err := os.Stat(root); err != nil {
		must(t, os.MkdirAll(filepath.Dir(root), 0o755))
		inDirectory(t, filepath.Dir(root)).run(`new=$(mktemp -d debian-XXXXXX) && chmod 755 "$new"
			debootstrap --variant=minbase --include=systemd,curl,openssl,rpm,sudo bookworm "$new"
			mv --no-target-directory "$new" debian-12`)
	}
	return root
}

// bootMachine boots a copy of Debian with systemd in a container named n1, whose only network is its own loopback. The terminal is in
// a directory with the files of dist.
func bootMachine(t *testing.T, dist string) terminal {
	t.Helper()
	root := filepath.Join(t.TempDir(), "n1")
	inDirectory(t, debianRoot(t)).run(fmt.Sprintf(`cp --archive . %q && cd %[1]q && cp --recursive %q root/dist
		echo n1 >etc/hostname && echo 127.0.0.1 localhost n1 >etc/hosts`, root, dist))
	// The console of systemd is the output of this process.
	p := harness.StartProcess(t, "n1", "systemd-nspawn", nil, []string{"--directory", root, "--boot", "--private-network", "--register=no",
		"--keep-unit", "--link-journal=no", "--resolv-conf=off", "--console=pipe"})
	t.Cleanup(func() {
		p.MustSignal(syscall.SIGTERM)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute) // the context of the test has ended
		defer cancel()
		if _, err := p.Wait(ctx); err != nil {
			t.Error(err)
		}
	})
	m := terminal{t: t, before: "cd /root/dist"}
	harness.EventuallyWithin(t, 2*time.Minute, "systemd has started", func() error {
		pid, err := exec.Command("pgrep", "--parent", fmt.Sprint(p.PID()), "--exact", "systemd").Output()
		if err != nil {
			return err
		}
		m.enter = []string{"nsenter", "--all", "--target", strings.TrimSpace(string(pid)),
			"env", "--ignore-environment", "HOME=/root", "PATH=/usr/local/bin:/usr/sbin:/usr/bin"}
		return exec.Command(m.enter[0], append(m.enter[1:], "systemctl", "is-active", "multi-user.target")...).Run()
	})
	return m
}
