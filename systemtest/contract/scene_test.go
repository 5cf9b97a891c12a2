//go:build system

package contract

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// scene is one variant of one case: a queue, an API key, a proxy and workers. Its methods end the test if they fail.
type scene struct {
	*testing.T
	variant
	admin   *client.Client
	queue   string
	key     admin.APIKey
	proxy   *proxy
	urls    string       // for the workers
	app     *application // of the latest worker, if it posts
	dir     string
	workers []*nodes.Process
	output  *os.File          // standard output of all workers. Their errors go elsewhere, because a shell writes one line in several pieces
	ids     map[string]string // of the messages, by the names of their jobs

	sendsJSON bool // each body is sent as a JSON string
}

var scenes atomic.Int64

func newScene(t *testing.T, c *cluster, v variant) *scene {
	s := &scene{T: t, variant: v, admin: c.admin, queue: fmt.Sprint("jobs-", scenes.Add(1)), dir: t.TempDir(), ids: map[string]string{}}
	s.proxy = newProxy(t, c.Nodes, v.noUpgrade)
	s.urls = "http://" + s.proxy.address
	var err error
	s.key, err = admin.New(s.admin).CreateAPIKey(t.Context(), s.queue, []string{"receive " + s.queue}, 0)
	must(t, err)
	s.output, err = os.OpenFile(filepath.Join(s.dir, "output"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	must(t, err)
	t.Cleanup(func() {
		defer s.output.Close()
		if t.Failed() {
			printed := s.printed()
			t.Logf("%s, jobs:\n%s", v, printed[max(0, len(printed)-2<<10):])
		}
		for _, w := range s.workers {
			must(t, w.Kill())
			if t.Failed() {
				t.Logf("%s, %s:\n%s", v, w.Name, w.LastOutput())
			}
		}
	})
	return s
}

func (s *scene) create(settings client.QueueSettings) {
	s.Helper()
	_, err := s.admin.CreateQueue(s.Context(), s.queue, settings)
	must(s.T, err)
}

// another returns the scene with a new queue. It is not for starting workers.
func (s *scene) another(settings client.QueueSettings) *scene {
	s.Helper()
	other := *s
	other.queue = fmt.Sprint("jobs-", scenes.Add(1), "-other")
	other.create(settings)
	return &other
}

// allow adds a right for some queues to the key of later workers, which can also receive from the scene's queue.
func (s *scene) allow(right string, to ...*scene) {
	s.Helper()
	rights := s.key.Can
	for _, other := range to {
		rights = append(rights, right+" "+other.queue)
	}
	var err error
	s.key, err = admin.New(s.admin).CreateAPIKey(s.Context(), fmt.Sprint("key-", scenes.Add(1)), rights, 0)
	must(s.T, err)
}

// send sends jobs. In a FIFO queue, the group is the part of the name before "/".
func (s *scene) send(bodies ...string) {
	s.Helper()
	s.sendInGroup("", bodies...)
}

func (s *scene) sendInGroup(group string, bodies ...string) {
	s.Helper()
	isFIFO := s.details().FIFO
	messages := make([]client.Message, len(bodies))
	for i, body := range bodies {
		messages[i] = client.Message{Body: body, Group: group}
		if s.sendsJSON {
			messages[i].Body = asJSON(body)
		}
		if isFIFO {
			messages[i].Key = nameOf(body)
			messages[i].Group, _, _ = strings.Cut(nameOf(body), "/")
		}
	}
	results, err := s.admin.SendBatch(s.Context(), s.queue, messages)
	must(s.T, err)
	for i, r := range results {
		must(s.T, r.Err)
		s.ids[nameOf(bodies[i])] = r.MessageID
	}
}

func nameOf(body string) string { name, _, _ := strings.Cut(body, " "); return name }

// short returns the bodies of n jobs that succeed at once.
func short(prefix string, n int) (bodies []string) {
	for i := range n {
		bodies = append(bodies, fmt.Sprintf("%s%d ok", prefix, i))
	}
	return bodies
}

// waiting returns the body of a job that runs until release.
func (s *scene) waiting(name string) string {
	return name + " wait " + filepath.Join(s.dir, "released")
}

func (s *scene) release() { must(s.T, os.WriteFile(filepath.Join(s.dir, "released"), nil, 0o600)) }

// options are the arguments of a worker's program.
type options struct {
	slots, visibility, timeLimit, drainTime int

	more  []*scene // their queues come after that of the worker's scene
	words string   // the options

	release string // for FASTQUEUE_RELEASE
}

func (s *scene) start(o options) *nodes.Process {
	s.Helper()
	queues := s.queue
	for _, other := range o.more {
		queues += "," + other.queue
	}
	words := append(s.command(s.T), queues)
	for _, n := range []int{max(o.slots, 1), o.visibility, o.timeLimit, o.drainTime} {
		words = append(words, strconv.Itoa(n))
	}
	cmd := exec.Command(words[0], append(words[1:], strings.Fields(o.words)...)...)
	cmd.Env = slices.DeleteFunc(os.Environ(), func(entry string) bool {
		// Extra certificates double the start time of Node.js, and these workers use no TLS.
		return strings.HasPrefix(entry, "FASTQUEUE_") || strings.HasPrefix(entry, "NODE_EXTRA_CA_CERTS=")
	})
	cmd.Env = append(cmd.Env, "FASTQUEUE_CONFIG="+os.DevNull, "FASTQUEUE_URL="+s.urls, "FASTQUEUE_API_KEY="+s.key.Key)
	if o.release != "" {
		cmd.Env = append(cmd.Env, "FASTQUEUE_RELEASE="+o.release)
	}
	if s.posts {
		s.app = newApplication(s)
		cmd.Env = append(cmd.Env, "APPLICATION=http://"+s.app.address, "FASTQUEUE_WEBHOOK_SECRET=whsec_"+strings.Repeat("A", 32))
	}
	name := fmt.Sprint("worker-", len(s.workers)+1)
	w, err := nodes.StartProcess(name, cmd, filepath.Join(s.dir, name), func(cmd *exec.Cmd) error {
		cmd.Stdout = s.output
		return cmd.Start()
	})
	must(s.T, err)
	if s.posts {
		s.app.worker = cmd.Process
		close(s.app.started)
	}
	s.workers = append(s.workers, w)
	return w
}

// supervise starts a worker again and again, until all messages are deleted or dead.
func (s *scene) supervise(o options) {
	s.Helper()
	w := s.start(o)
	within(s.T, 4*nodes.Timeout, "all messages are deleted or dead", func() bool {
		if w.Exited() {
			w = s.start(o)
		}
		q := s.details()
		return q.MessageCount == q.Dead
	})
}

// events returns the other words of the lines of all workers that begin with these words.
func (s *scene) events(start string) (events [][]string) {
	for line := range strings.Lines(s.printed()) {
		if words := strings.Fields(line); strings.HasPrefix(strings.Join(words, " ")+" ", start+" ") {
			events = append(events, words[len(strings.Fields(start)):])
		}
	}
	return events
}

// printed returns the complete lines of the standard output of all workers.
func (s *scene) printed() string {
	text, err := os.ReadFile(s.output.Name())
	must(s.T, err)
	return string(text[:bytes.LastIndexByte(text, '\n')+1])
}

// prints waits for a line that begins with these words, and returns the others.
func (s *scene) prints(limit time.Duration, start string) []string {
	s.Helper()
	within(s.T, limit, "a job prints "+start, func() bool { return len(s.events(start)) > 0 })
	return s.events(start)[0]
}

// begins waits until a job has begun, and returns its processes.
func (s *scene) begins(name string) (pids []int) {
	s.Helper()
	for _, word := range s.prints(nodes.Timeout, "begin "+name) {
		pid, err := strconv.Atoi(word)
		must(s.T, err)
		pids = append(pids, pid)
	}
	return pids
}

// ranOnce checks that a job has begun once, and that nothing has told it to end.
func (s *scene) ranOnce(name string) {
	s.Helper()
	if began, told := len(s.events("begin "+name)), len(s.events("told "+name)); began != 1 || told != 0 {
		s.Errorf("%s: job %s has begun %d times, and was told to end %d times", s.variant, name, began, told)
	}
}

func (s *scene) details() client.QueueDetails {
	s.Helper()
	q, err := s.admin.Queue(s.Context(), s.queue)
	must(s.T, err)
	return q
}

// leaves waits until the queue has only n messages.
func (s *scene) leaves(n int64) {
	s.Helper()
	within(s.T, nodes.Timeout, fmt.Sprintf("%s: %d messages are left", s.variant, n), func() bool { return s.details().MessageCount == n })
}

func (s *scene) message(name string) client.Peeked {
	s.Helper()
	m, err := s.admin.PeekOne(s.Context(), s.queue, client.ByID(s.ids[name]))
	must(s.T, err)
	return m
}

// dead returns the names of the dead jobs.
func (s *scene) dead() (names []string) {
	s.Helper()
	for m, err := range s.admin.Peek(s.Context(), s.queue, client.Filter{State: client.Dead}) {
		must(s.T, err)
		names = append(names, nameOf(strings.TrimPrefix(m.Body, `"`)))
	}
	return names
}

// dies waits until a job is dead, with a text in its last reason.
func (s *scene) dies(limit time.Duration, name, reason string) {
	s.Helper()
	within(s.T, limit, "job "+name+" is dead", func() bool { return s.message(name).State == client.Dead })
	if failures := s.message(name).Failures; !strings.Contains(failures[len(failures)-1].Error, reason) {
		s.Errorf("job %s has failed with %+v, want %q", name, failures, reason)
	}
}

// isUnused checks that a message is ready and has all its attempts.
func (s *scene) isUnused(name string) {
	s.Helper()
	if m := s.message(name); m.State != client.Ready || m.Attempts != 0 || len(m.Failures) > 0 {
		s.Errorf("job %s is %s after %d attempts, with the failures %+v", name, m.State, m.Attempts, m.Failures)
	}
}

// stops waits until a worker has ended without an error.
func (s *scene) stops(limit time.Duration, w *nodes.Process) {
	s.Helper()
	within(s.T, limit, "the worker ends", w.Exited)
	if code, _ := w.ExitCode(); code != 0 {
		s.Errorf("the worker has ended with %s", w.Result())
	}
}

// stopTwice sends two stop signals at once. They differ, so that the kernel cannot merge them.
func stopTwice(t *testing.T, p *nodes.Process) {
	must(t, p.Signal(syscall.SIGTERM))
	must(t, p.Signal(syscall.SIGINT))
}

// anyRuns reports whether one of the processes exists and is no zombie.
func anyRuns(pids []int) bool {
	return slices.ContainsFunc(pids, func(pid int) bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err == nil && !strings.Contains(string(stat), ") Z ")
	})
}
