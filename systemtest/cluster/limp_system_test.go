//go:build system

package cluster

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func startProduction(t *testing.T) *sites {
	s := newSites(t)
	for _, machine := range strings.Fields("n1 n2 n3") {
		s.systemctl(machine, "start")
	}
	s.use("n")
	s.await("fastqueue cluster status", "3 of 3 voters up")
	return s
}

func TestSystemStagingRunbook(t *testing.T) {
	t.Parallel()
	s, steps := startProduction(t), runbookOf(t, "docs/backups.md", "Start a staging cluster", 3)
	s.run("", "fastqueue cluster transfer n1 && fastqueue send jobs order --create")
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	s.running["n1"].MustSignal(syscall.SIGSTOP)
	s.run("n1", "cp -a /var/lib/fastqueue "+snapshot)
	s.running["n1"].MustSignal(syscall.SIGCONT)

	mistake := "timeout 60 fastqueue serve --http-addr s1:9080 --cluster-addr s1:9081 --data-dir " + snapshot
	if out, err := s.try("s1", mistake); err == nil || !strings.Contains(out, "is a copy") {
		t.Fatalf("a start on the snapshot: %v\n%s", err, out)
	}
	for _, machine := range strings.Fields("s1 s2 s3") {
		s.run(machine, "echo FASTQUEUE_PEERS=s1:9081,s2:9081,s3:9081 >>/etc/fastqueue/fastqueue.env")
	}
	steps[0].commands = strings.ReplaceAll(steps[0].commands, "/mnt/snapshot", snapshot)
	s.use("s")
	s.follow(steps...)
	for _, site := range []string{"s", "n"} {
		s.use(site)
		s.await("fastqueue cluster status", "Healthy. 3 of 3 voters up")
		s.await("fastqueue receive jobs --delete", "order")
	}
}

func TestSystemDamagedFileRunbook(t *testing.T) {
	t.Parallel()
	s, body := startProduction(t), ""
	for range 2000 {
		body += rand.Text()
	}
	file := filepath.Join(t.TempDir(), "cluster.fqb")
	backUp := "fastqueue backup " + file + " --url https://n1:9080"
	s.run("", "fastqueue cluster transfer n1 && fastqueue send jobs "+body+" --create && "+backUp)
	s.run("n1", `printf damage | dd bs=1 seek=9000 conv=notrunc of=$(ls -S /var/lib/fastqueue/state/g-*/*.sst | head -1)`)
	for _, want := range []string{"has found a damaged file", "has a damaged file"} { // the first one finds the damage midway
		if out, err := s.try("", backUp); err == nil || !strings.Contains(out, want) {
			t.Fatalf("a backup of the damaged node: %v\n%s", err, out)
		}
	}
	s.await("fastqueue cluster status", "Damaged file on n1")

	s.follow(runbookOf(t, "docs/operations.md", "Replace a node", 1)...)
	s.await("fastqueue cluster status --wait", "Healthy. 3 of 3 voters up")
	s.run("", backUp+" && fastqueue restore --check "+file)
	s.await("fastqueue receive jobs", body)
}

func TestSystemNodeNeedsNoLogCollector(t *testing.T) {
	t.Parallel()
	for _, state := range []string{"blocked", "closed"} {
		t.Run(state, func(t *testing.T) {
			collector, pipe, err := os.Pipe()
			must(t, err)
			defer collector.Close()
			defer pipe.Close()
			must(t, pipe.SetWriteDeadline(time.Now().Add(time.Second)))
			if _, err := pipe.Write(make([]byte, 4<<20)); !os.IsTimeout(err) {
				t.Fatalf("the pipe is not full: %v", err)
			}
			if state == "closed" {
				must(t, collector.Close())
			}
			c := harness.NewNodes(t, harness.Program(t), 1)
			n := c.Nodes[0]
			n.Launch = func(cmd *exec.Cmd) error {
				cmd.Stdout, cmd.Stderr = pipe, pipe
				return cmd.Start()
			}
			must(t, c.Open(t.Context())) // its login is a write
			must(t, n.Terminate())
			if code, err := n.Process().Wait(t.Context()); code != 0 || err != nil {
				t.Errorf("the node has ended with code %d: %v", code, err)
			}
		})
	}
}

func TestSystemJoinWaitsForTheFirstNode(t *testing.T) {
	t.Parallel()
	c := harness.NewNodes(t, harness.Program(t), 2)
	must(t, c.Nodes[1].Start())
	must(t, c.Nodes[1].Process().WaitOutput(t.Context(), "no member responds"))
	must(t, c.Nodes[0].Start())
	must(t, c.Nodes[1].Process().WaitOutput(t.Context(), "joined:"))
}
