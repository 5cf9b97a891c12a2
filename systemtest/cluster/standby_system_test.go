//go:build system

package cluster

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// sites has the machines of docs/standby.md. Each is a directory, and their addresses are on loopback. The test plays systemd.
type sites struct {
	t        *testing.T
	dir      string
	address  map[string]string // by HOST:PORT of the page
	running  map[string]*harness.Process
	operator []string // the variables of "your machine"
}

var (
	machineName    = regexp.MustCompile(`\b[ns][123]\b`)
	machineAddress = regexp.MustCompile(`\b[ns][123]:908[01]`)
)

func newSites(t *testing.T) *sites {
	s := &sites{t: t, dir: t.TempDir(), address: map[string]string{}, running: map[string]*harness.Process{}}
	s.operator = []string{"XDG_CONFIG_HOME=" + s.dir, "FASTQUEUE_USERNAME=admin", "FASTQUEUE_PASSWORD=" + harness.AdminPassword}
	for _, machine := range strings.Fields("n1 n2 n3 s1 s2 s3") {
		s.address[machine+":9080"], s.address[machine+":9081"] = fixture.FreeAddress(t), fixture.FreeAddress(t)
	}
	for _, machine := range strings.Fields("n1 n2 n3 s1 s2 s3") {
		s.run(machine, fmt.Sprintf(`mkdir -p /etc/fastqueue /var/lib/fastqueue
			printf '%%s\n' FASTQUEUE_PEERS=n1:9081,n2:9081,n3:9081 %s "FASTQUEUE_ADMIN_PASSWORD='%s'" >/etc/fastqueue/fastqueue.env`, harness.Environment()[0], harness.AdminPassword))
	}
	return s
}

// local replaces the paths and addresses of a machine.
func (s *sites) local(machine, text string) string {
	home := filepath.Join(s.dir, machine)
	text = strings.NewReplacer("/etc/", home+"/etc/", "/var/lib/", home+"/lib/", "https://", "http://").Replace(text)
	return machineAddress.ReplaceAllStringFunc(text, func(address string) string { return s.address[address] })
}

// systemctl starts or stops the command of the unit.
func (s *sites) systemctl(machine, verb string) {
	if verb == "stop" || verb == "disable" {
		s.running[machine].MustSignal(syscall.SIGTERM)
		if code := s.running[machine].MustWait(); code != 0 {
			s.t.Errorf("%s has ended with code %d", machine, code)
		}
		return
	}
	flags := regexp.MustCompile(`(?m)^ExecStart=\S+(.*)`).FindStringSubmatch(fixture.RepositoryFile(s.t, "deploy/fastqueue.service"))[1]
	unit := "set -a; . /etc/fastqueue/fastqueue.env; exec $0" + strings.ReplaceAll(flags, "%l", machine)
	env := []string{"FASTQUEUE_HTTP_ADDR=" + s.address[machine+":9080"], "FASTQUEUE_CLUSTER_ADDR=" + s.address[machine+":9081"], "FASTQUEUE_DRAIN_TIME=1s"}
	s.running[machine] = harness.StartProcess(s.t, machine, "bash", env, []string{"-c", s.local(machine, unit), harness.Program(s.t)})
}

// try runs commands on a machine, or on that of the operator if it has no name.
func (s *sites) try(machine, commands string) (string, error) {
	s.t.Helper()
	cmd := exec.CommandContext(s.t.Context(), "bash", "-euc", `systemctl() { echo "$1" >&3; read -r; }`+"\n"+s.local(machine, commands))
	calls, callsEnd, err := os.Pipe()
	must(s.t, err)
	defer calls.Close()
	done, err := cmd.StdinPipe()
	must(s.t, err)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = &out, &out, []*os.File{callsEnd}
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(harness.Program(s.t))+":"+os.Getenv("PATH"))
	if machine == "" {
		cmd.Env = append(cmd.Env, s.operator...)
	}
	must(s.t, cmd.Start())
	must(s.t, callsEnd.Close())
	for verbs := bufio.NewScanner(calls); verbs.Scan(); {
		s.systemctl(machine, verbs.Text())
		fmt.Fprintln(done)
	}
	err = cmd.Wait()
	return out.String(), err
}

func (s *sites) run(machine, commands string) string {
	s.t.Helper()
	out, err := s.try(machine, commands)
	if err != nil {
		s.t.Fatalf("%s\n%v\n%s", commands, err, out)
	}
	return out
}

// await repeats a command of the operator until it prints a text.
func (s *sites) await(command, text string) {
	s.t.Helper()
	harness.Eventually(s.t, command+" prints "+text, func() error {
		if out, _ := s.try("", command); !strings.Contains(out, text) {
			return fmt.Errorf("it prints %s", out)
		}
		return nil
	})
}

// use gives the operator the addresses of the site n or s.
func (s *sites) use(site string) {
	s.operator = append(s.operator, s.local("", fmt.Sprintf("FASTQUEUE_URL=https://%[1]s1:9080,https://%[1]s2:9080,https://%[1]s3:9080", site)))
}

// runbookStep is a block of the page, and a line that it prints.
type runbookStep struct{ commands, output string }

func runbook(t *testing.T, heading string, count int) []runbookStep {
	t.Helper()
	return runbookOf(t, "docs/standby.md", heading, count)
}

func runbookOf(t *testing.T, page, heading string, count int) (steps []runbookStep) {
	t.Helper()
	_, text, _ := strings.Cut(fixture.RepositoryFile(t, page), "## "+heading+"\n")
	text, _, _ = strings.Cut(text, "\n##")
	for _, b := range regexp.MustCompile("(?s)```sh\n(.*?)```\n(?: *```text\n(.*?)```)?").FindAllStringSubmatch(text, -1) {
		steps = append(steps, runbookStep{strings.TrimSpace(b[1]), strings.TrimSpace(b[2])})
	}
	if len(steps) != count {
		t.Fatalf("%q has %d blocks of commands, want %d", heading, len(steps), count)
	}
	return steps
}

// follow runs steps on the machines that their first lines name.
func (s *sites) follow(steps ...runbookStep) {
	s.t.Helper()
	times := regexp.MustCompile(`\d{4}-\S+Z, \S+ ago`)
	for _, step := range steps {
		first, _, _ := strings.Cut(step.commands, "\n")
		machines := machineName.FindAllString(first, -1)
		if first == "# on your machine" {
			machines = []string{""}
		} else if len(machines) == 0 {
			s.t.Fatalf("%q names no machine", first)
		}
		for _, machine := range machines {
			if out := s.run(machine, step.commands); !strings.Contains(times.ReplaceAllString(out, "?"), times.ReplaceAllString(step.output, "?")) {
				s.t.Fatalf("%s\nprints\n%s\nthe page has\n%s", step.commands, out, step.output)
			}
		}
	}
}

// swapped returns steps with the names of the other site.
func swapped(steps []runbookStep) (others []runbookStep) {
	for _, step := range steps {
		step.commands = machineName.ReplaceAllStringFunc(step.commands, strings.NewReplacer("n", "s", "s", "n").Replace)
		others = append(others, step)
	}
	return others
}

// TestSystemQuickStandbyRunbook runs all commands of docs/standby.md: the first site is lost, returns, and gets the cluster back.
func TestSystemQuickStandbyRunbook(t *testing.T) {
	t.Parallel()
	s, status := newSites(t), "fastqueue cluster status"
	add, switchOver := runbook(t, "Add a standby", 2), runbook(t, "Switch to the second site", 2)
	look, back := runbook(t, "Look before jobs run", 1), runbook(t, "Go back to the first site", 6)
	firstSite := strings.Fields("n1 n2 n3")
	for _, machine := range firstSite {
		s.systemctl(machine, "start")
	}
	s.use("n")
	s.await(status, "3 of 3 voters up")
	key := strings.TrimSpace(s.run("", "fastqueue auth api-key create on-call --can 'look *' 2>/dev/null"))
	s.operator = append(s.operator, "KEY="+key)
	atStandby := "env -u FASTQUEUE_USERNAME -u FASTQUEUE_PASSWORD FASTQUEUE_API_KEY=$KEY " + status + " --url https://s1:9080"
	s.run("", "fastqueue send jobs first --create && fastqueue send stopped kept --create && fastqueue queue pause stopped")
	s.run("", "fastqueue queue create idle && fastqueue schedule create yearly --cron @yearly --queue idle --body tick")

	forgotten := "set -a; . /etc/fastqueue/fastqueue.env; fastqueue serve --data-dir /var/lib/new --http-addr s1:9080 --cluster-addr s1:9081"
	if out, err := s.try("s1", forgotten); err == nil || !strings.Contains(out, "add --standby") {
		t.Errorf("a standby without its flag: %v\n%s", err, out)
	}
	s.follow(add[0])
	s.running["s1"].Says("is now a standby")
	s.await(status, add[1].output)
	s.follow(add[1])
	s.checkStandby()
	s.run("", "fastqueue send jobs second --url https://s1:9080,https://n1:9080")
	last := strings.TrimSpace(s.run("", status+` | awk '$2 == "leader" || $2 == "follower" { print $6 }' | sort -n | tail -1`))
	s.await(atStandby+` | awk '$1 == "s1" && $6 >= `+last+` { print "applied" }'`, "applied")

	for _, machine := range firstSite {
		must(t, s.running[machine].Kill())
	}
	s.await(atStandby, "The standby s1 has no contact with a leader.")
	if out, err := s.try("s1", "fastqueue restore /var/lib/fastqueue --check"); err == nil || !strings.Contains(out, "stop") {
		t.Errorf("the restore of a standby that runs: %v\n%s", err, out)
	}
	s.follow(switchOver...)
	s.use("s")
	s.await(status, "3 of 3 voters up. You can lose 1 node. All queues, schedules and timers are paused")
	if out := s.run("", "fastqueue receive jobs"); strings.Contains(out, "first") {
		t.Errorf("a paused cluster delivers %s", out)
	}
	s.checkPauseIsNamed(true)
	s.follow(look...)
	s.await("fastqueue receive jobs --delete", "first")
	s.checkPauseIsNamed(false)

	members := status + ` -o json | grep -E '"(cluster_id|term|id)"'`
	before := s.run("", members)
	for _, machine := range firstSite {
		s.systemctl(machine, "start")
	}
	s.await(status+" --url https://n1:9080", "3 of 3 voters up. You can lose 1 node. The standby s1 is down.")
	s.run("", "fastqueue send jobs stray --url https://n1:9080 && fastqueue send jobs third")
	harness.Eventually(t, "the old leader has called its standby", func() error {
		if !slices.ContainsFunc(firstSite, func(m string) bool { return strings.Contains(s.running[m].Output(), "does not have the key of s1") }) {
			return errors.New("no log says so")
		}
		return nil
	})
	if after := s.run("", members); after != before {
		t.Errorf("the old site has changed the new cluster from\n%s\nto\n%s", before, after)
	}

	s.follow(back[:2]...)
	s.await(status, "The standby n1 is less than a second behind.")
	s.follow(back[2:4]...)
	s.follow(swapped(switchOver)...)
	s.use("n")
	s.await("fastqueue peek switch", "marker")
	s.follow(swapped(look)...)
	s.await(strings.Replace(atStandby, "s1", "n2", 1), "Healthy. 3 of 3 voters up") // the key has survived both switches
	jobs := s.run("", "fastqueue receive jobs --max 10 --delete; fastqueue receive stopped")
	if got := regexp.MustCompile(`first|second|third|stray|kept`).FindAllString(jobs, -1); fmt.Sprint(got) != "[second third]" {
		t.Errorf("back at the first site, the workers get\n%s", jobs)
	}
	s.follow(back[4:]...)
	s.await(status, add[1].output)
}

// checkStandby asks s1 for what a standby cannot do.
func (s *sites) checkStandby() {
	for command, text := range map[string]string{
		"fastqueue cluster transfer s1":                                                                "s1 is a standby, so it never leads",
		"fastqueue send jobs lost --url https://s1:9080":                                               "This node is a standby",
		"curl -s https://s1:9080/readyz":                                                               "this node is a standby",
		"curl -sL https://s1:9080/console":                                                             "is a standby",
		"curl -s https://s1:9080/ -d Action=ListQueues":                                                "is a standby",
		"fastqueue serve --standby --data-dir /var/lib/new --http-addr s2:9080 --cluster-addr s2:9081": "a standby cannot be the first node",
	} {
		if out, _ := s.try("", command); !strings.Contains(out, text) {
			s.t.Errorf("%s prints %s, want %q", command, out, text)
		}
	}
	s.await(`curl -s https://s1:9080/metrics -H "Authorization: Bearer $KEY"`, "\nfastqueue_node_standby 1\n")
}

// checkPauseIsNamed checks the commands that would make an operator think that jobs run. They name the pause of the cluster while it lasts.
func (s *sites) checkPauseIsNamed(paused bool) {
	s.t.Helper()
	for _, command := range []string{"queue list", "queue show jobs", "queue resume jobs", "schedule list", "schedule resume yearly", "receive idle"} {
		if out := s.run("", "fastqueue "+command+" 2>&1 >/dev/null"); strings.Contains(out, "fastqueue cluster resume") != paused {
			s.t.Errorf("the pause of the cluster is %t, and %s says %q", paused, command, out)
		}
	}
}
