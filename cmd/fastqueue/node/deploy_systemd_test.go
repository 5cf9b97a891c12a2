package node

import (
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// readUnit returns the settings of deploy/fastqueue.service and its drop-ins, %-specifiers filled in for one host. A
// setting that is given several times has several values.
func readUnit(t *testing.T, host string, dropIns ...string) map[string][]string {
	t.Helper()
	text := strings.ReplaceAll(fixture.RepositoryFile(t, "deploy/fastqueue.service"), "\\\n", " ") + strings.Join(dropIns, "\n")
	text = strings.NewReplacer("%H", host, "%l", strings.Split(host, ".")[0]).Replace(text)
	unit := map[string][]string{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok && !strings.HasPrefix(name, "#") {
			unit[name] = append(unit[name], value)
		}
	}
	return unit
}

func TestUnitStartsANodeOnEachHost(t *testing.T) {
	const longPeers = "n1.example.com:9081,n2.example.com:9081,n3.example.com:9081"
	example := environmentFile(t, "deploy/fastqueue.env.example")
	dropIn := regexp.MustCompile("(?s)\\[Service\\].*?```").FindString(fixture.RepositoryFile(t, "deploy/README.md"))
	for name, c := range map[string]struct{ domain, peers, dropIn string }{
		"the example on short host names": {"", example["FASTQUEUE_PEERS"], ""},
		"long host names":                 {".example.com", longPeers, ""},
		"long peers on short host names":  {"", longPeers, dropIn},
	} {
		t.Run(name, func(t *testing.T) {
			var nodes []Options
			for _, host := range []string{"n1", "n2", "n3"} {
				unit, env := readUnit(t, host+c.domain, c.dropIn), map[string]string{}
				for setting := range strings.FieldsSeq(strings.Join(unit["Environment"], " ")) {
					name, value, _ := strings.Cut(setting, "=")
					env[name] = value
				}
				maps.Copy(env, example)
				env["FASTQUEUE_PEERS"] = c.peers
				o := deployedNode{strings.Fields(unit["ExecStart"][0])[1:], env}.options(t)
				if want := "/var/lib/" + unit["StateDirectory"][0]; o.dataDir != want {
					t.Errorf("the data goes to %s, and %s is writable", o.dataDir, want)
				}
				if want := strings.Replace(o.advertiseCluster, ":9081", ":9080", 1); o.advertiseHTTP != want {
					t.Errorf("%s advertises the API at %s, want %s", host, o.advertiseHTTP, want)
				}
				checkRegistrationIsClosed(t, o)
				checkStopTime(t, unit["TimeoutStopSec"][0], o)
				nodes = append(nodes, o)
			}
			checkPeers(t, nodes)
		})
	}
}

// TestUnitCanReadProc: Go reads the listen backlog from /proc/sys and uses 128 without it. The metrics of the process need /proc/stat.
func TestUnitCanReadProc(t *testing.T) {
	if subset := readUnit(t, "n1")["ProcSubset"]; slices.Contains(subset, "pid") {
		t.Error("ProcSubset=pid hides /proc/sys/net/core/somaxconn and /proc/stat")
	}
}

func TestUnitRestartsAfterAFullDisk(t *testing.T) {
	unit := readUnit(t, "n1")
	never := strings.Fields(unit["RestartPreventExitStatus"][0])
	if unit["Restart"][0] != "on-failure" || slices.Contains(never, "75") || !slices.Contains(never, "77") {
		t.Errorf("Restart=%s, except after %q; want it on failure, after 75 too, and not after 77", unit["Restart"], never)
	}
	files, err := strconv.ParseInt(unit["LimitNOFILE"][0], 10, 64)
	if most := fixture.HTTPLimits(t).Number(t, "Connections"); err != nil || files < 2*most {
		t.Errorf("LimitNOFILE=%v, want room for %d connections and as many files", unit["LimitNOFILE"], most)
	}
}

// TestUnitCanWriteBackups follows "Schedule backups" in docs/backups.md.
func TestUnitCanWriteBackups(t *testing.T) {
	documented := regexp.MustCompile(`(?m)^FASTQUEUE_BACKUP_TO=(/.*)$`).FindStringSubmatch(fixture.RepositoryFile(t, "docs/backups.md"))
	if documented == nil {
		t.Fatal("docs/backups.md names no directory for backups")
	}
	if writable := readUnit(t, "n1")["ReadWritePaths"]; !slices.Contains(writable, "-"+documented[1]) {
		t.Errorf("backups go to %s, and only %q are writable", documented[1], writable)
	}
}

// checkStopTime wants a supervisor to wait longer than an orderly stop takes.
func checkStopTime(t *testing.T, given string, o Options) {
	t.Helper()
	longest := max(o.drainTime, transferLimit) + closeLimit
	if d, err := time.ParseDuration(given); err != nil || d <= longest {
		t.Errorf("the supervisor waits %s for a stop that takes up to %s (%v)", given, longest, err)
	}
}
