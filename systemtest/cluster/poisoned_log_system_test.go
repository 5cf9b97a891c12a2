//go:build system

package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/torture/seeded"
)

const exitBug = 70

// rescue is a cluster with seeded bugs, and the blocks of commands that its operator follows.
type rescue struct {
	*harness.Cluster
	steps []string
	old   map[*harness.Node]string // $old on each machine
}

// TestSystemPoisonedLog follows "A log entry stops the nodes" in docs/operations.md.
func TestSystemPoisonedLog(t *testing.T) {
	t.Parallel()
	root, err := nodes.Repository(t.Context())
	must(t, err)
	binary := filepath.Join(t.TempDir(), "fastqueue")
	must(t, seeded.BuildPatched(t.Context(), root, filepath.Join("testdata", "poison.patch"), binary, "./cmd/fastqueue"))
	for _, logStore := range []string{"wal", "bolt"} {
		t.Run("command on "+logStore, func(t *testing.T) { newRescue(t, binary, logStore).poisonedCommand() })
	}
	t.Run("timer", func(t *testing.T) { newRescue(t, binary, "wal").poisonedTimer() })
}

func newRescue(t *testing.T, binary, logStore string) *rescue {
	r := &rescue{Cluster: harness.NewCluster(t, binary, 3, "--log-store="+logStore), old: map[*harness.Node]string{}}
	for _, heading := range []string{"Move the data away", "A log entry stops the nodes"} { // the first one is step 1
		_, section, _ := strings.Cut(fixture.RepositoryFile(t, "docs/operations.md"), "\n### "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n#")
		for _, block := range regexp.MustCompile("(?s)```(.*?)```").FindAllStringSubmatch(section, -1) {
			r.steps = append(r.steps, block[1])
		}
	}
	if len(r.steps) != 4 {
		t.Fatalf("the runbook has the steps %q", r.steps)
	}
	must(t, r.OpenPeers(t.Context()))
	r.MustCreateQueue("jobs", time.Minute)
	r.MustCreateQueue("poison", 2*time.Second)
	r.MustRun("send", "poison", "job")
	for i := range 20 {
		_, err := r.Client(i).Send(t.Context(), "jobs", client.Message{Body: strconv.Itoa(i)})
		must(t, err)
	}
	return r
}

func (r *rescue) poisonedCommand() {
	ctx, cancel := context.WithTimeout(r.T.Context(), 3*time.Second)
	defer cancel()
	if _, err := r.Client(0).PurgeQueue(ctx, "poison"); err == nil {
		r.T.Fatal("the purge was confirmed")
	}
	_, first := r.crashed("applyPurgeQueue")
	for _, n := range r.Members {
		n.MustKill()
		must(r.T, os.Remove(n.LogPath))
	}
	for _, n := range r.Members {
		n.MustStart()
	}
	n, entry := r.crashed("applyPurgeQueue")
	if entry != first {
		r.T.Fatalf("the replay stops at entry %d instead of %d", entry, first)
	}
	r.stopAndCheck(n, entry)
	r.restore(n, entry)
}

func (r *rescue) poisonedTimer() {
	r.MustRun("receive", "poison")
	n, entry := r.crashed("settle")
	r.stopAndCheck(n, entry)
	r.step(3, n, entry, harness.ExitPartly, "would stop as soon as it starts")
	for code := exitBug; code == exitBug; {
		entry--
		_, code = r.bash(n, fmt.Sprintf("fastqueue restore $old --before-entry %d --check", entry))
	}
	must(r.T, os.RemoveAll(n.DataDir))
	r.restore(n, entry)
}

// crashed waits until the cluster has lost its quorum. It returns a node that has stopped, and the entry in its log.
func (r *rescue) crashed(function string) (*harness.Node, int) {
	var stopped []*harness.Node
	harness.Eventually(r.T, "two nodes stop", func() error {
		stopped = nil
		for _, n := range r.Members {
			if _, ended := n.Process().ExitCode(); ended {
				stopped = append(stopped, n)
			}
		}
		if len(stopped) < 2 {
			return errors.New("they run")
		}
		return nil
	})
	n := stopped[0]
	log := n.Process().Output()
	found := regexp.MustCompile(`log entry (\d+) cannot be applied: seeded bug.*--before-entry (\d+).*`).FindStringSubmatch(log)
	if n.Wait() != exitBug || found == nil || found[1] != found[2] || strings.Contains(found[0], "disk") || !strings.Contains(log, function) {
		r.T.Fatalf("%s ended with code %d and the advice %q", n.Name, n.Wait(), found)
	}
	entry, err := strconv.Atoi(found[1])
	must(r.T, err)
	return n, entry
}

func (r *rescue) stopAndCheck(chosen *harness.Node, entry int) {
	for _, n := range r.Members {
		r.step(1, n, entry, 0, "")
		moved, err := filepath.Glob(n.DataDir + "-2*")
		if err != nil || len(moved) != 1 {
			r.T.Fatalf("the data is in %q, %v", moved, err)
		}
		r.old[n] = moved[0]
	}
	if out, code := r.bash(chosen, listOld+" > $old.files"); code != 0 {
		r.T.Fatal(out)
	}
	r.step(2, chosen, entry, exitBug, fmt.Sprintf("--before-entry %d:", entry))
}

const listOld = "find $old -type f -exec cksum {} + | sort"

// restore follows the last two steps, and looks for all confirmed jobs.
func (r *rescue) restore(chosen *harness.Node, entry int) {
	r.step(3, chosen, entry, 0, fmt.Sprintf(`dropped entries +[1-9]\d* \(%d to`, entry))
	for _, n := range r.OtherMembers(chosen) {
		r.step(4, n, entry, 0, "")
	}
	for _, n := range r.Members {
		n.MustWaitReady()
	}
	must(r.T, r.LogIn(r.T.Context()))
	r.MustWaitVoters(3)
	r.MustRun("cluster", "resume")
	r.MustRun("send", "jobs", "new")
	if got, err := r.Client(1).Receive(r.T.Context(), "jobs", client.ReceiveOptions{Max: 100}); err != nil || len(got) != 21 {
		r.T.Errorf("received %d of 21 jobs, %v", len(got), err)
	}
	if out, code := r.bash(chosen, listOld+" | diff $old.files -"); code != 0 {
		r.T.Errorf("the source has changed:\n%s", out)
	}
}

// step runs a step of the runbook for a node, and checks its exit code and output. The test takes the place of systemd.
func (r *rescue) step(number int, n *harness.Node, entry, code int, pattern string) {
	r.T.Helper()
	commands := r.steps[number-1]
	if strings.Contains(commands, "systemctl stop") {
		n.MustKill()
	}
	out, got := r.bash(n, strings.NewReplacer(
		"systemctl", "echo systemctl", "/var/lib/fastqueue", n.DataDir, "/etc/fastqueue/fastqueue.env", os.DevNull, "4711", strconv.Itoa(entry),
	).Replace(commands))
	r.T.Logf("step %d on %s:\n%s", number, n.Name, out)
	if got != code || !regexp.MustCompile(pattern).MatchString(out) {
		r.T.Fatalf("step %d ended with code %d, want %d and %q", number, got, code, pattern)
	}
	if strings.Contains(out, "systemctl start") {
		n.MustStart()
	}
}

func (r *rescue) bash(n *harness.Node, commands string) (output string, code int) {
	environment := append(harness.Environment(), "old="+r.old[n], "PATH="+filepath.Dir(r.Binary)+":"+os.Getenv("PATH"))
	stdout, stderr, code := harness.RunProgram(r.T, "bash", environment, "", "-ec", commands)
	return stdout + stderr, code
}
