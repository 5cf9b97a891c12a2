//go:build system

package contract

import (
	"maps"
	"path/filepath"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// op is an operation of the action flow. A list of operations can also have strings, which are actions.
type op map[string]any

func step(name string, do ...any) op   { return op{"op": "step", "name": name, "do": list(do)} }
func wait(name string, seconds int) op { return op{"op": "wait", "name": name, "seconds": seconds} }
func waitFor(name string) op           { return op{"op": "wait_for", "name": name} }
func waitAny(names ...string) op       { return op{"op": "wait_any", "items": list(names)} }
func has(name string) op               { return op{"op": "has", "name": name} }
func try(do ...any) op                 { return op{"op": "try", "do": list(do)} }
func swallow(do ...any) op             { return op{"op": "swallow", "do": list(do)} }
func together(do ...any) op            { return op{"op": "together", "do": list(do)} }
func background(do ...any) op          { return op{"op": "start", "do": list(do)} }

// beside is background without a head start.
func beside(do ...any) op { return background(do...).with("seconds", 0) }

func race(seconds int, do ...any) op { return op{"op": "race", "seconds": seconds, "do": list(do)} }

func (o op) orElse(do ...any) op { return o.with("else", list(do)) }

func (o op) with(field string, value any) op {
	o = maps.Clone(o)
	o[field] = value
	return o
}

// list returns a slice that is not null in JSON.
func list[T any](all []T) []T { return append([]T{}, all...) }

// call and callMany send children to the queue of s.
func (s *scene) call(name, body string) op { return s.callMany(name, body).with("op", "call") }

func (s *scene) callMany(name string, bodies ...string) op {
	return op{"op": "call_many", "name": name, "queue": s.queue, "items": list(bodies)}
}

// released runs operations only after release, and untilReleased is an action that waits for that.
func (s *scene) released(do ...any) op {
	return op{"op": "if", "file": filepath.Join(s.dir, "released"), "do": list(do)}
}

func (s *scene) untilReleased() string { return "wait " + filepath.Join(s.dir, "released") }

// flow returns the body of a job.
func flow(name string, all ...any) string { return name + " flow " + asJSON(all) }

// createForSteps creates the scene's queue with kept jobs and without a retry delay.
func (s *scene) createForSteps(maxAttempts int64) {
	s.Helper()
	s.create(client.QueueSettings{MaxAttempts: maxAttempts, RetryDelay: -1, KeepFinished: 3600})
}

// childQueue creates a queue for children, with one attempt. Later workers may send to it and receive from it.
func (s *scene) childQueue() *scene {
	s.Helper()
	children := s.another(client.QueueSettings{MaxAttempts: 1})
	s.allow("send", children)
	s.allow("receive", children)
	return children
}

func (s *scene) signal(job, name, value string) {
	s.Helper()
	_, err := s.admin.Signal(s.Context(), s.queue, client.ByID(s.ids[job]), name, value)
	must(s.T, err)
}

func (s *scene) retry(job string) {
	s.Helper()
	_, err := s.admin.Return(s.Context(), s.queue, client.ByID(s.ids[job]), client.ReturnOptions{})
	must(s.T, err)
}

// waits waits until a job waits under a name.
func (s *scene) waits(job, name string) {
	s.Helper()
	within(s.T, nodes.Timeout, "job "+job+" waits for "+name, func() bool {
		w := s.message(job).Waiting
		return w != nil && w.Name == name
	})
}

// ends waits until a job is done, and checks how many of its attempts have failed.
func (s *scene) ends(job string, failures int) {
	s.Helper()
	var m client.Peeked
	within(s.T, nodes.Timeout, "job "+job+" has ended", func() bool { m = s.message(job); return m.HasEnded() })
	if m.State != client.Done || len(m.Failures) != failures {
		s.Fatalf("job %s is %s, want done after %d failures: %+v", job, m.State, failures, m.Failures)
	}
}

// shows compares all lines that begin with some words. want has the rest of each one, with " | " in between.
func (s *scene) shows(start, want string) {
	s.Helper()
	var lines []string
	for _, words := range s.events(start) {
		lines = append(lines, strings.Join(words, " "))
	}
	if got := strings.Join(lines, " | "); got != want {
		s.Errorf("the lines %q are %q, want %q", start, got, want)
	}
}

// counts checks the number of lines that begin with some words.
func (s *scene) counts(start string, want int) {
	s.Helper()
	if got := len(s.events(start)); got != want {
		s.Errorf("%d lines begin with %q, want %d", got, start, want)
	}
}

// hasEntries compares the entries of a job, such as "step:a call:b". A failed one ends with "!", and a void one with "~".
func (s *scene) hasEntries(job, want string) {
	s.Helper()
	if got := entriesOf(s.message(job)); got != want {
		s.Errorf("job %s has the entries %q, want %q", job, got, want)
	}
}

func entriesOf(m client.Peeked) string {
	var words []string
	for _, e := range m.Steps {
		word := string(e.Kind) + ":" + e.Name
		if e.Error != "" {
			word += "!"
		}
		if e.Voided != nil {
			word += "~"
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}
