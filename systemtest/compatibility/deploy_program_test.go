//go:build system

package compatibility

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// wideJobTypes is the number of job types in the wide versions of testdata/deploy.*.
const wideJobTypes = 200

// deployedApp is one App of testdata/deploy.* on a node. The arguments of these programs are the
// name of the App, an action and a version:
//
//	sync, prune  sync, and print the changes
//	export       print the export
//	send         publish "event" to the topic, and send "job" to embed
//	work         work until the process is killed. Each job with a payload prints a line
//	create       create the queue "plain" with the client alone
//
// The versions are 1, 2, and wideN with many job types that have N attempts and run at N o'clock.
type deployedApp struct {
	t              *testing.T
	node           *cluster
	name, language string
	url, key       string
	program        *exec.Cmd
}

// deployProgram prepares the program for the library in a source.
func deployProgram(t *testing.T, language, source string) *exec.Cmd {
	if language != "java" {
		return testProgram(t, language, source, "deploy")
	}
	text := readFile(t, "testdata/Deploy.java") + "\nclass Versionwide1 {\n"
	for i := range wideJobTypes {
		text += fmt.Sprintf("@FastQueueListener(queue = \"${spring.application.name}.job%d\") void job%[1]d() {}\n", i)
	}
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "Deploy.java"), []byte(text+"}\n"), 0o600))
	_, libraries := javaCheck(t, source, "classpath")
	output(t, dir, "javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-parameters", "-cp", libraries, "Deploy.java")
	return command(t, "java", slices.Concat(shortJavaRun, []string{"-cp", dir + ":" + libraries, "Deploy"})...)
}

// newDeployedApp starts a node for the App of today's library.
func newDeployedApp(t *testing.T, language string) deployedApp {
	program, node := deployProgram(t, language, todaysSource(t)), startNode(t, harness.Program(t))
	key := get(admin.New(node.admin()).CreateAPIKey(t.Context(), "deploy", []string{"manage *"}, 0))(t)
	node.request("POST", "/v1/queues", `{"name": "defaults"}`)
	return deployedApp{t: t, node: node, language: language, url: node.Nodes[0].URL(), key: key.Key, program: program}
}

// scene runs a subtest with an App of that name.
func (a deployedApp) scene(name string, run func(deployedApp)) {
	a.t.Run(name, func(t *testing.T) {
		a.t, a.name, a.node = t, name, &cluster{Cluster: a.node.Cluster, t: t}
		run(a)
	})
}

func (a deployedApp) command(program string, args ...string) *exec.Cmd {
	cmd := command(a.t, program, args...)
	cmd.Env = append(slices.Clone(a.program.Env), "FASTQUEUE_URL="+a.url, "FASTQUEUE_API_KEY="+a.key)
	return cmd
}

func (a deployedApp) prepare(action, version string) *exec.Cmd {
	return a.command(a.program.Path, slices.Concat(a.program.Args[1:], []string{a.name, action, version})...)
}

func (a deployedApp) run(action, version string) string {
	a.t.Helper()
	return outputOf(a.t, a.prepare(action, version))
}

func (a deployedApp) start(action, version string) *process {
	return startProcess(a.t, a.prepare(action, version))
}

func (a deployedApp) applyExport(version string) {
	a.t.Helper()
	apply := a.command(harness.Program(a.t), "apply", "-f", "-")
	apply.Stdin = strings.NewReader(a.run("export", version))
	outputOf(a.t, apply)
}

// behindProxy returns the App with a proxy that calls before for each request.
func (a deployedApp) behindProxy(before func(*http.Request)) deployedApp {
	forward := httputil.NewSingleHostReverseProxy(get(url.Parse(a.url))(a.t))
	forward.ErrorLog = log.New(io.Discard, "", 0) // the programs end with requests under way
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		before(r)
		forward.ServeHTTP(w, r)
	}))
	a.t.Cleanup(server.Close)
	a.url = server.URL
	return a
}

// deployedState has keys such as "embed max_attempts" for the settings that differ from those of
// the API, and such as "report schedule". Names are without the App's.
type deployedState map[string]string

// with returns a copy with other values. An empty value is the default of the API.
func (s deployedState) with(changes ...deployedState) deployedState {
	out := maps.Clone(s)
	for _, change := range changes {
		maps.Copy(out, change)
	}
	maps.DeleteFunc(out, func(_, value string) bool { return value == "" })
	return out
}

func (s deployedState) differences(want deployedState) (lines []string) {
	for _, key := range slices.Sorted(maps.Keys(s.with(want))) {
		if s[key] != want[key] {
			lines = append(lines, fmt.Sprintf("%s is %q, want %q", key, s[key], want[key]))
		}
	}
	return lines
}

// settingNames are the fields that create a queue and have an effect. The tags are left out,
// because they also hold the planner's own records.
func settingNames() (names []string) {
	for _, field := range reflect.VisibleFields(reflect.TypeFor[client.QueueSettings]()) {
		if name, _, _ := strings.Cut(field.Tag.Get("json"), ","); name != "tags" {
			names = append(names, name)
		}
	}
	return names
}

func (a deployedApp) state() deployedState {
	var lists struct {
		Queues    []map[string]any
		Schedules []struct {
			Name, Queue, Cron string
			TimeZone          string `json:"time_zone"`
			Paused            bool
			Message           struct{ IfExists string }
		}
	}
	for _, path := range []string{"/v1/queues?details=true&prefix=" + a.name + ".", "/v1/schedules"} {
		must(a.t, json.Unmarshal([]byte(a.node.request("GET", path, "")), &lists))
	}
	state, short := deployedState{}, strings.NewReplacer(a.name+".", "", a.name+"/"+a.language, "yes").Replace
	var defaults map[string]any
	must(a.t, json.Unmarshal([]byte(a.node.request("GET", "/v1/queues/defaults", "")), &defaults))
	for _, q := range lists.Queues {
		name := short(q["name"].(string))
		for _, field := range settingNames() {
			if text := jsonText(a.t, q[field]); text != jsonText(a.t, defaults[field]) {
				state[name+" "+field] = short(text)
			}
		}
		tags, _ := q["tags"].(map[string]any)
		if app, ok := tags["fastqueue.app"].(string); ok {
			state[name+" app"] = short(app)
		}
	}
	for _, s := range lists.Schedules {
		if name, isOurs := strings.CutPrefix(s.Name, a.name+"."); isOurs {
			state[name+" schedule"] = fmt.Sprintf("%s in %s to %s, %s", s.Cron, s.TimeZone, short(s.Queue), s.Message.IfExists)
			if s.Paused {
				state[name+" schedule paused"] = "yes"
			}
		}
	}
	return state
}

func jsonText(t *testing.T, value any) string {
	return strings.ReplaceAll(string(get(json.Marshal(value))(t)), `"`, "")
}

func (a deployedApp) requireState(when string, want deployedState) {
	a.t.Helper()
	if lines := a.state().differences(want); len(lines) > 0 {
		a.t.Errorf("%s, %d values differ:\n%s", when, len(lines), strings.Join(lines[:min(len(lines), 30)], "\n"))
	}
}
