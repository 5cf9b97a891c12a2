//go:build system

package contract

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestSystemWorkerLongOutput(t *testing.T) {
	t.Parallel()
	runChecks(t,
		check{name: "of short and failed runs", run: outputOfEachAttempt, applies: withoutPosts},
		check{name: "a flood is counted as missing", run: floodIsCounted, applies: withoutPosts},
		check{name: "a replay is muted", run: replayIsMuted, applies: ofLibrary},
		check{name: "a long progress keeps its end", run: longProgressKeepsItsEnd, applies: ofLibrary},
	)
}

// No renewal is due during the test, so only the output itself makes a worker send it.
func TestSystemWorkerLongOutputOutlivesLeader(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	var all []*follower
	for _, v := range variants() {
		if !v.posts {
			s := newScene(t, c, v)
			s.createForSteps(1)
			s.send("job chatter " + filepath.Join(s.dir, "released"))
			s.start(options{visibility: 600})
			all = append(all, &follower{scene: s, job: "job"})
		}
	}
	readLines := func() {
		for _, f := range all {
			before := strings.Count(f.text, "\n")
			f.readUntil(func() bool { return strings.Count(f.text, "\n") >= before+20 })
		}
	}
	readLines()
	leader, err := c.WaitLeader(t.Context())
	must(t, err)
	must(t, leader.Kill())
	readLines()
	for _, f := range all {
		f.release()
	}
	for _, f := range all {
		f.ends("job", 0)
		f.readAll()
		want := "[attempt 1]"
		for i := 1; i < strings.Count(f.text, "\n"); i++ {
			want += fmt.Sprintln(i)
		}
		if f.text != want+"last\n" {
			t.Errorf("%s: lines are lost, repeated or out of order: %q", f.variant, f.text)
		}
	}
}

// follower reads the output of a job. Its text has marks for new attempts and for missing bytes.
type follower struct {
	*scene
	job  string
	text string
	last client.OutputChunk
}

// readUntil continues to read until a condition holds or the job has ended.
func (f *follower) readUntil(isEnough func() bool) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), 2*nodes.Timeout)
	defer cancel()
	for chunk, err := range f.admin.Output(ctx, f.queue, client.ByID(f.ids[f.job]), f.last.End) {
		if err != nil {
			f.Fatalf("%s: after the output %.200q: %v", f.variant, f.text, err)
		}
		if chunk.Attempt != f.last.Attempt {
			f.text += fmt.Sprintf("[attempt %d]", chunk.Attempt)
		}
		if chunk.Missing > 0 {
			f.text += fmt.Sprintf("[%d missing]", chunk.Missing)
		}
		f.text, f.last = f.text+chunk.Text, chunk
		if isEnough() {
			return
		}
	}
}

func (f *follower) readAll() { f.readUntil(func() bool { return false }) }

// hasOutput follows a job to its end, and compares its output.
func (s *scene) hasOutput(job, want string) {
	s.Helper()
	f := follower{scene: s, job: job}
	if f.readAll(); f.text != want {
		s.Errorf("job %s has the output %q, want %q", job, f.text, want)
	}
}

func outputOfEachAttempt(s *scene) {
	s.createForSteps(2)
	s.send(`short output "größe" <1>`, "silent ok", "red spill FAIL login")
	s.start(options{})
	s.hasOutput("short", "[attempt 1]\"größe\" <1>\n")
	s.hasOutput("silent", "")
	s.hasOutput("red", "[attempt 1]FAIL login\n[attempt 2]FAIL login\n")
}

// The job writes less than a node keeps, so only the worker drops text.
func floodIsCounted(s *scene) {
	const lines = 900
	s.createForSteps(1)
	s.send(fmt.Sprint("job flood ", lines))
	s.start(options{})
	s.ends("job", 0)
	rest, missing := strings.Repeat(strings.Repeat("€", 341)+"\n", lines)+"last\n", 0
	size, end := len(rest), ""
	for chunk, err := range s.admin.Output(s.Context(), s.queue, client.ByID(s.ids["job"]), 0) {
		must(s.T, err)
		if chunk.Missing > 0 {
			end = ""
		}
		after, fits := strings.CutPrefix(rest[min(int(chunk.Missing), len(rest)):], chunk.Text)
		if !fits {
			s.Fatalf("%d bytes before the end, %d are missing, and %.20q does not follow", len(rest), chunk.Missing, chunk.Text)
		}
		rest, missing, end = after, missing+int(chunk.Missing), end+chunk.Text
	}
	if rest != "" || missing == 0 || len(end) < 255<<10 {
		s.Errorf("of %d bytes, %d are missing, %d follow the last gap, and %d are not counted", size, missing, len(end), len(rest))
	}
}

func replayIsMuted(s *scene) {
	s.createForSteps(2)
	s.send(
		flow("job", "output a", step("one", "output b"), "output c", wait("nap", 0), "output d",
			waitFor("go"), "output e", step("two", "output f"), "output g"),
		flow("early", "output a", waitFor("go"), "output b"),
		flow("red", "output a", step("one", "output b"), "output c", "spill d"),
	)
	s.signal("early", "go", "1")
	s.start(options{})
	s.waits("job", "go")
	s.signal("job", "go", "1")
	s.hasOutput("job", "[attempt 1]a\nb\nc\nd\ne\nf\ng\n")
	s.hasOutput("early", "[attempt 1]a\nb\n")
	s.hasOutput("red", "[attempt 1]a\nb\nc\nd\n[attempt 2]c\nd\n")
}

func longProgressKeepsItsEnd(s *scene) {
	s.createForSteps(1)
	s.send(flow("job", "progress "+strings.Repeat("€", 400)+"end", s.untilReleased()))
	s.start(options{})
	within(s.T, nodes.Timeout, "the job has a progress", func() bool { return s.message("job").Progress != "" })
	if got := s.message("job").Progress; got != strings.Repeat("€", 340)+"end" {
		s.Errorf("the progress is %q, want the last 1,023 bytes", got)
	}
}
