//go:build system

package compatibility

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// admittedBreaks has the test for each line that the upgrade guide marks as "Breaking:" in the
// upgrades from version 0.4 and later. The key is a part of that line.
var admittedBreaks = map[string]string{
	"on its source queue":         "TestSystemBreakOfWritesToDeadLetters",
	"sender of its payload":       "TestSystemBreakOfReadingASuccessor",
	"gets the signals":            "TestSystemBreakOfSignalsBeforeAReplacement",
	"`FASTQUEUE_DRY_RUN`":         "TestSystemBreakOfTheVariableForDryRuns",
	"disk reserve":                "TestSystemBreakOnAFullDisk",
	"plain `Lifecycle` beans":     "TestSystemBreakOfJavaLifecycleBeans",
	"with `max_attempts` 1":       "TestSystemBreakOfWebhooksWithOneAttempt",
	"reads its items in each run": "TestSystemBreakOfPythonCallItems",
	"times keep their offset":     "TestSystemBreakOfJavaTimes",
}

func TestSystemQuickAdmittedBreaksHaveTests(t *testing.T) {
	t.Parallel()
	guide, _, _ := strings.Cut(readFile(t, tree, "docs/upgrading.md"), "\n## Upgrade from 0.3\n")
	if recent, _, _ := strings.Cut(guide, "\n## Upgrade from 0.5\n"); strings.Contains(recent, "Breaking:") {
		t.Error("the upgrade from 0.6 or later has a break: put the new behaviour behind an option")
	}
	untested := slices.DeleteFunc(strings.Split(guide, "\n"), func(line string) bool {
		return !strings.Contains(line, "Breaking:")
	})
	for part, test := range admittedBreaks {
		i := slices.IndexFunc(untested, func(line string) bool { return strings.Contains(line, part) })
		if i < 0 {
			t.Errorf("docs/upgrading.md marks no line with %q as breaking", part)
			continue
		}
		untested = slices.Delete(untested, i, i+1)
		if !slices.ContainsFunc(expectedFailures, func(e expectedFailure) bool { return e.test == test }) {
			t.Errorf("%s needs an entry in expectedFailures", test)
		}
	}
	for _, line := range untested {
		t.Errorf("this line of docs/upgrading.md needs a test in admittedBreaks: %s", line)
	}
}

// A scenario uses the libraries in source and a binary, and returns what has not worked.
type scenario func(t *testing.T, source, binary string) (failures []string)

// showBreak checks that a scenario works with a release, and has only the expected failures today.
func showBreak(t *testing.T, expected *expectations, commit string, run scenario) {
	expected.coversAllReleases = true
	t.Run(release.Versions[commit], func(t *testing.T) {
		t.Parallel()
		skipUnlessFull(t, commit)
		for _, failure := range run(t, release.Source(t, commit), release.Program(t, commit)) {
			t.Errorf("the release itself fails: %s", failure)
		}
	})
	t.Run("today", func(t *testing.T) {
		t.Parallel()
		expected.report(t, commit, run(t, todaysSource(t), harness.Program(t))...)
	})
}

func TestSystemBreakOfWebhooksWithOneAttempt(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level3, postDuringOutage)
}

// postDuringOutage relies on a worker that spares last attempts after ten failures in a row.
func postDuringOutage(t *testing.T, _, binary string) []string {
	const jobs, failedRequests, failuresOfOutage = 20, 12, 10
	var requests atomic.Int64
	application := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if requests.Add(1) <= failedRequests {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer application.Close()
	c := newCluster(t, binary, 1)
	must(t, c.Open(t.Context()))
	s := &stock{t: t, c: c, api: c.admin()}
	s.create("hooks", client.QueueSettings{MaxAttempts: 1})
	get(s.api.SendBatch(t.Context(), "hooks", slices.Repeat([]client.Message{{Body: "{}"}}, jobs)))(t)

	key := get(s.api.CreateAPIKey(t.Context(), "hooks", []string{"receive hooks"}, 0))(t)
	worker := command(t, binary, "receive", "hooks", "--post", application.URL, "--until-empty")
	worker.Env = append(worker.Env, "FASTQUEUE_WEBHOOK_SECRET=whsec_"+strings.Repeat("test", 11))
	out, err := c.withKey(worker, key).CombinedOutput() // failed jobs change the exit code
	if requests.Load() < jobs {
		t.Fatalf("the worker ended with %v after %d requests:\n%s", err, requests.Load(), out)
	}
	dead := s.details("hooks").Dead
	if dead <= failuresOfOutage {
		return nil
	}
	equal(t, "dead jobs", dead, failedRequests)
	return []string{"each failed request has killed a job"}
}

func TestSystemBreakOfJavaLifecycleBeans(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level3, startLifecycleBeans)
}

// runSpringProgram returns the output of a program in testdata, which starts its own node.
func runSpringProgram(t *testing.T, source, binary, file string) string {
	classPath := slices.DeleteFunc(javaStarter.dependencies(t, source), onlyForBoot4.MatchString)
	classPath = append(classPath, javaStarter.jar(t, source))
	return outputOf(t, javaCommand(t, "-Dfastqueue.program="+binary,
		"-cp", strings.Join(classPath, ":"), "testdata/"+file))
}

func startLifecycleBeans(t *testing.T, source, binary string) (failures []string) {
	out := runSpringProgram(t, source, binary, "LifecycleBeans.java")
	for _, bean := range []string{"PlainBean", "SmartBean"} {
		if !strings.Contains(out, bean+" has started\n") {
			failures = append(failures, bean+" has not started")
		}
	}
	return failures
}

func TestSystemBreakOfJavaTimes(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level3, func(t *testing.T, source, binary string) []string {
		out := runSpringProgram(t, source, binary, "BookingDate.java")
		_, rest, _ := strings.Cut(out, "booked on ")
		if date, _, _ := strings.Cut(rest, "\n"); date != "2026-12-31" {
			return []string{"the date is " + date}
		}
		return nil
	})
}

func TestSystemBreakOfPythonCallItems(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level3, func(t *testing.T, source, binary string) []string {
		c := newCluster(t, binary, 1)
		must(t, c.Open(t.Context()))
		key := get(c.admin().CreateAPIKey(t.Context(), "calls", []string{"manage *"}, 0))(t)
		out := outputOf(t, c.withKey(python(t, source, "testdata/call_items.py"), key))
		var failures []string
		for line := range strings.Lines(out) {
			if failure, ok := strings.CutPrefix(line, "failure: "); ok {
				failures = append(failures, strings.TrimSpace(failure))
			}
		}
		return failures
	})
}

func TestSystemBreakOfSignalsBeforeAReplacement(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level4, approveReplacedDocument)
}

// approveReplacedDocument approves a job by its key during its first step, which then fails once.
func approveReplacedDocument(t *testing.T, _, binary string) []string {
	s, ctx := stockWithKey(t, binary, "send documents"), t.Context()
	s.create("documents", client.QueueSettings{Workflow: true})
	send := func(body string) {
		s.send("documents", client.Message{Body: body, Key: "terms", IfExists: client.IfExistsReplace})
	}
	send("version 1")
	running := client.ByReceipt(s.receive("documents", "version 1")[0].ReceiptHandle)
	send("version 2")
	get(s.api.Signal(ctx, "documents", client.ByKey("terms"), "approval", "1"))(t)
	s.returnJob("documents", running, client.ReturnOptions{Error: "timeout", Delay: new(time.Duration(0))})
	next := get(s.api.Receive(ctx, "documents", client.ReceiveOptions{History: true}))(t)[0]
	equal(t, "step records", describeSteps(next.Steps), []string{"signal approval: 1"})
	if next.Body != "version 1" {
		return []string{"the approval has reached " + next.Body}
	}
	return nil
}

func TestSystemBreakOfTheVariableForDryRuns(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level4, func(t *testing.T, _, binary string) []string {
		s := stockWithKey(t, binary, "manage old")
		s.create("old", client.QueueSettings{})
		cmd := s.c.withKey(command(t, binary, "queue", "delete", "old", "--yes"), s.key)
		cmd.Env = append(cmd.Env, "FASTQUEUE_DRY_RUN=true")
		if cmd.Run() == nil {
			return nil
		}
		s.details("old") // the queue must still exist
		return []string{fmt.Sprint("queue delete has exited with ", cmd.ProcessState.ExitCode())}
	})
}
