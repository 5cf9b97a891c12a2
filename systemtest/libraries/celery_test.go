//go:build system

package libraries

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const celeryPatience = 5 * time.Minute

// celeryPython returns an interpreter that has the wheel with its extra, gevent and the client for Redis.
func celeryPython(t *testing.T) string {
	return filepath.Join(once(t, "celery", func(dir string) {
		pipInstall(t, dir, released(t, wheelName)+"[celery]", "--requirement", repository+"/systemtest/libraries/testdata/celery_shop/requirements.txt")
	}), python)
}

// shop is a copy of testdata/celery_shop with three nodes. Its key cannot create queues.
type shop struct {
	*cluster
	t   *testing.T
	dir string
}

func startShop(t *testing.T, settings string) *shop {
	celeryPython(t)
	s := &shop{startCluster(t, harness.Program(t), 3), t, t.TempDir()}
	must(t, s.CreateQueue(t.Context(), "celery", client.QueueSettings{MaxLength: 100_000}))
	must(t, s.CreateQueue(t.Context(), "celery.results", client.QueueSettings{MaxLength: 100_000, DeduplicationWindow: -1}))
	must(t, os.CopyFS(s.dir, os.DirFS("testdata/celery_shop")))
	s.write("settings.json", settings)
	return s
}

func (s *shop) write(name, text string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644))
}

// lines returns the words of a file, or none if it is missing.
func (s *shop) lines(name string) []string {
	s.t.Helper()
	text, err := os.ReadFile(filepath.Join(s.dir, name))
	if !errors.Is(err, fs.ErrNotExist) {
		must(s.t, err)
	}
	return strings.Fields(string(text))
}

func (s *shop) python(arguments ...string) *nodes.Process {
	return s.start(s.t, s.dir, append([]string{celeryPython(s.t)}, arguments...)...)
}

func (s *shop) celery(line string) *nodes.Process {
	return s.python(strings.Fields("-m celery --app tasks " + line)...)
}

// eval runs statements that can use all tasks, and returns their output.
func (s *shop) eval(code string) string {
	s.t.Helper()
	return finish(s.t, s.python("-c", "from tasks import *\n"+code))
}

func (s *shop) waitForRuns(n int, running ...*nodes.Process) {
	s.t.Helper()
	must(s.t, nodes.Until(s.t.Context(), celeryPatience, "tasks run", func() error {
		if runs := len(s.lines("runs")); runs < n {
			if i := slices.IndexFunc(running, (*nodes.Process).Exited); i >= 0 {
				return nodes.Permanent(fmt.Errorf("%s: %s", running[i].Name, running[i].Result()))
			}
			return fmt.Errorf("%d runs, want %d", runs, n)
		}
		return nil
	}))
}

// waitForDead waits until the queue has only this many dead letters, and returns them.
func (s *shop) waitForDead(n int64) []client.Peeked {
	s.t.Helper()
	must(s.t, nodes.Until(s.t.Context(), celeryPatience, "the queue has only dead letters", func() error {
		q, err := s.admin.Queue(s.t.Context(), "celery")
		if q.Dead > n {
			newest := s.messages(s.t, "celery", client.Filter{State: client.Dead})[0]
			return nodes.Permanent(fmt.Errorf("%d tasks are dead, want %d: %+v", q.Dead, n, newest))
		}
		if left := q.Delayed + q.Ready + q.Leased; err == nil && (left > 0 || q.Dead < n) {
			return fmt.Errorf("%d tasks are left and %d are dead, want 0 and %d", left, q.Dead, n)
		}
		return err
	}))
	return s.messages(s.t, "celery", client.Filter{})
}

func (s *shop) wantRuns(want ...string) {
	s.t.Helper()
	surplus := map[string]int{}
	for _, name := range s.lines("runs") {
		surplus[name]++
	}
	for _, name := range want {
		surplus[name]--
	}
	for name, n := range surplus {
		if n != 0 {
			s.t.Errorf("%s has %+d runs compared to the expected number", name, n)
		}
	}
}

// TestSystemCeleryRunsEachTaskOnce kills each node as the leader, while a producer sends and two workers run tasks.
func TestSystemCeleryRunsEachTaskOnce(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string]string{"defaults": `{}`, "acks_late": `{"task_acks_late": true}`} {
		t.Run(name, func(t *testing.T) {
			s := startShop(t, settings)
			producer := s.python("waves.py")
			must(t, producer.WaitOutput(t.Context(), "wave 0 is sent"))
			first := s.celery("worker --concurrency 1")
			s.waitForRuns(300, producer, first)
			for i, name := range s.lines("runs") {
				if want := []string{"high", "middle", "low"}[i/100]; !strings.HasPrefix(name, want) {
					t.Fatalf("run %d is %s, want the priority %s", i, name, want)
				}
			}

			second := s.celery("worker --concurrency 4 --hostname second")
			for i, n := range s.Nodes {
				s.write(fmt.Sprint("wave", i+1), "")
				s.waitForRuns(800+3_240*i, producer, first, second)
				s.killLeader(t, n)
				s.waitForRuns(2_500+3_240*i, producer, first, second)
				s.restart(t, n)
			}
			s.waitForRuns(10_000, producer, first, second)
			must(t, nodes.Until(t.Context(), celeryPatience, "the producer has read all results", func() error {
				if !producer.Exited() {
					return errors.New("it is running")
				}
				return nil
			}))
			finish(t, producer)
			s.waitForDead(0)
			stop(t, first)
			stop(t, second)
			s.wantRuns(s.lines("sent")...)
		})
	}
}

func TestSystemCeleryBeat(t *testing.T) {
	t.Parallel()
	s := startShop(t, `{"beat_schedule": {"tick": {"task": "tasks.now", "schedule": 0.5, "args": ["tick"]}}}`)
	beat, worker := s.celery("beat"), s.celery("worker --task-events --max-tasks-per-child 2")
	s.waitForRuns(3, beat, worker)
	s.killLeader(t, s.Nodes[0])
	s.waitForRuns(len(s.lines("runs"))+6, beat, worker)
	stop(t, beat)
	s.waitForDead(0)
	stop(t, worker)
}

// A pool of two runs the tasks a and b, and holds c and d.
func TestSystemCeleryLosesNoTaskWithAcksLate(t *testing.T) {
	t.Parallel()
	killChild := func(s *shop, _ *nodes.Process) {
		pid, err := strconv.Atoi(s.lines("a.pid")[0])
		must(s.t, err)
		must(s.t, syscall.Kill(pid, syscall.SIGKILL))
	}
	replace := func(s *shop, worker *nodes.Process) {
		_, err := worker.Wait(s.t.Context())
		must(s.t, err)
		s.celery("worker")
	}
	for _, c := range []struct {
		name, settings, dead, runs string
		disturb                    func(*shop, *nodes.Process)
	}{
		{"whole worker killed", "", "", "a a b b c d", func(s *shop, worker *nodes.Process) {
			must(s.t, syscall.Kill(-worker.PID(), syscall.SIGKILL))
			replace(s, worker)
		}},
		{"cold shutdown", "", "", "a a b b c d", func(s *shop, worker *nodes.Process) {
			// Celery cancels a task only if its main process already knows that the task has begun.
			s.eval(`while sum(map(len, (app.control.inspect().active() or {}).values())) < 2: pass`)
			must(s.t, worker.Signal(syscall.SIGQUIT))
			replace(s, worker)
		}},
		{"child killed", "", "WorkerLostError: ", "a a b c d", killChild},
		{"child killed with reject_on_worker_lost", `, "task_reject_on_worker_lost": true`, "", "a a b c d", killChild},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := startShop(t, `{"broker_transport_options": {"lease_time": 8}, "task_acks_late": true`+c.settings+`}`)
			s.eval(`for name in "abcd": hold.apply_async([name], task_id=name)`)
			worker := s.celery("worker --concurrency 2")
			s.waitForRuns(2, worker)
			c.disturb(s, worker)
			s.write("go", "")
			if c.dead != "" {
				dead := s.waitForDead(1)[0]
				if !strings.HasPrefix(dead.Failures[0].Error, c.dead) {
					t.Errorf("the error is %q, want %q", dead.Failures[0].Error, c.dead)
				}
				_, err := s.admin.Return(t.Context(), "celery", client.ByID(dead.MessageID), client.ReturnOptions{})
				must(t, err)
			}
			s.waitForDead(0)
			s.eval(`for name in "abcd": assert app.AsyncResult(name).get(60) == name`)
			s.wantRuns(strings.Fields(c.runs)...)
		})
	}
}

func TestSystemCeleryPools(t *testing.T) {
	t.Parallel()
	s := startShop(t, `{}`)
	s.write("go", "")
	for i, pool := range []string{"solo", "threads", "gevent", "prefork"} {
		worker := s.celery("worker --concurrency 2 --pool " + pool)
		s.eval(`assert [r.get(60) for r in [hold.delay("a") for _ in range(50)]] == ["a"] * 50
assert isinstance(add.delay(1, "x", "wrong").get(60, propagate=False), TypeError)`)
		s.waitForDead(int64(i + 1))
		if pool == "prefork" {
			s.eval(`assert "TimeLimitExceeded" in repr(nap.apply_async((600, "slow"), time_limit=1).get(60, propagate=False))`)
			s.waitForDead(int64(i + 2))
		}
		stop(t, worker)
	}
}

func TestSystemCeleryWorkerWaitsForTheCluster(t *testing.T) {
	t.Parallel()
	s := startShop(t, `{}`)
	s.eval(`now.delay("early")`)
	for _, n := range s.Nodes {
		must(t, n.Kill())
	}
	stopped, patient := s.celery("worker"), s.celery("worker")
	must(t, stopped.WaitOutput(t.Context(), "No response from"))
	must(t, patient.WaitOutput(t.Context(), "No response from"))
	stop(t, stopped)
	for _, n := range s.Nodes {
		must(t, n.Start())
	}
	s.waitForRuns(1, patient)
	stop(t, patient)
}
