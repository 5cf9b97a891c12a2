//go:build system

package libraries

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// TestSystemCeleryGuide runs all examples of docs/celery.md and docs/celery-from-redis.md, with the
// queues and the key that the first one creates.
func TestSystemCeleryGuide(t *testing.T) {
	t.Parallel()
	guide := fixture.RepositoryFile(t, "docs/celery.md")
	block := func(language string) string {
		return regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(guide)[1]
	}
	celeryPython(t)
	s := &shop{startCluster(t, harness.Program(t), 1), t, t.TempDir()}
	for _, file := range regexp.MustCompile("(?s)```python\n# (\\S+)\n(.*?)```").FindAllStringSubmatch(guide, -1) {
		s.write(file[1], file[2])
	}
	s.write("settings.py", `result_extended = True
broker_transport_options = {"priority_steps": list(range(10)), "sep": ":"}`)
	app, err := os.ReadFile(s.dir + "/shop.py")
	must(t, err)
	s.write("shop.py", string(app)+`app.config_from_object("settings")`)
	s.key = run(t, s.dir, "env", "PATH="+filepath.Dir(harness.Program(t))+":"+os.Getenv("PATH"), "FASTQUEUE_URL="+s.Nodes[0].URL(), "FASTQUEUE_TOKEN="+s.Token(),
		"sh", "-ec", "{\n"+block("sh")+"} >setup.log 2>&1 || cat setup.log\necho $FASTQUEUE_API_KEY")

	// On Redis: a result, a failure, a countdown in the memory of a worker, and three tasks in the queue, of which one is revoked.
	redis := s.startRedis()
	onRedis := func(arguments ...string) *nodes.Process {
		return s.start(t, s.dir, append([]string{"env", "CELERY_BROKER_URL=" + redis, "CELERY_RESULT_BACKEND=" + redis, celeryPython(t)}, arguments...)...)
	}
	old := onRedis("-m", "celery", "--app", "shop", "worker", "--hostname", "old@shop")
	finish(t, onRedis("-c", `from shop import add
add.apply_async((1, 1), task_id="later", countdown=3600)
add.apply_async((1, 2), task_id="done").get(60)
add.apply_async((1, "x"), task_id="failed").get(60, propagate=False)
add.app.control.revoke("revoked", reply=True, limit=1, timeout=60)`))
	steps := regexp.MustCompile("(?s)```sh\n(.*?)```").FindAllStringSubmatch(fixture.RepositoryFile(t, "docs/celery-from-redis.md"), -1)
	if len(steps) != 4 {
		t.Fatalf("the guide for the move has %d blocks of commands, want 4", len(steps))
	}
	step := func(commands string) string {
		path := "PATH=" + filepath.Dir(celeryPython(t)) + ":" + os.Getenv("PATH")
		return finish(t, s.start(t, s.dir, "env", path, "REDIS_URL="+redis, "sh", "-ec", commands))
	}
	// With a destination, the command ends at the first reply, so it can wait longer for a slow worker.
	step(strings.Replace(steps[1][1], "--timeout 10", "--timeout 60 --destination old@shop", 1))
	stop(t, old)
	finish(t, onRedis("-c", `from shop import add
add.apply_async((2, 2), task_id="zipped", compression="zlib", priority=6)
add.AsyncResult("revoked").forget()
add.apply_async((3, 3), task_id="revoked")
(add.s(1, 2) | add.s(3).set(task_id="chained")).delay()`))

	if got := step(steps[0][1]); !strings.Contains(got, "Tasks that would move: 4.") {
		t.Errorf("the dry run printed %q", got)
	}
	step(steps[2][1])
	step(steps[3][1])
	s.write("settings.py", "") // the move has ended
	moved := map[string]string{}
	for _, m := range s.messages(t, "celery", client.Filter{}) {
		moved[fmt.Sprint(m.State, " ", m.Priority)] += m.Body
	}
	if len(moved) != 3 || !strings.Contains(moved["delayed 0"], `"id":"later"`) || !strings.Contains(moved["ready 6"], `"id":"zipped"`) {
		t.Errorf("the moved tasks are %v", moved)
	}

	worker := s.python("-m", "celery", "--app", "shop", "worker")
	got := finish(t, s.python("-c", `from shop import app
print(*(repr(app.AsyncResult(id).get(60, propagate=False))[:9] for id in ("done", "failed", "zipped", "chained", "revoked")), app.AsyncResult("done").args)`))
	if want := "3 TypeError 4 6 TaskRevok [1, 2]"; got != want {
		t.Errorf("the results are %q, want %q", got, want)
	}
	if got, want := finish(t, s.python("send.py")), strings.TrimSpace(block("text")); got != want {
		t.Errorf("send.py printed %q, want %q", got, want)
	}
	stop(t, worker)
}

// TestSystemCeleryMove runs the library's tests that need Redis.
func TestSystemCeleryMove(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	pipInstall(t, dir, released(t, wheelName)+"[celery]", "pytest", "redis",
		"--constraint", repository+"/sdk/python/requirements-dev.txt",
		"--constraint", repository+"/systemtest/libraries/testdata/celery_shop/requirements.txt")
	linkRedis(t, dir)
	must(t, os.Symlink(harness.Program(t), dir+"/fastqueue"))
	must(t, os.CopyFS(dir+"/tests", os.DirFS(repository+"/sdk/python/redis_tests")))
	run(t, dir, "env", "PATH="+dir+":"+os.Getenv("PATH"), "venv/bin/pytest", "--quiet", "tests")
}

// linkRedis puts redis-server into a folder. Debian's redis-check-rdb is the server if it is called by that name.
func linkRedis(t *testing.T, dir string) {
	binary, err := exec.LookPath("redis-check-rdb")
	must(t, err)
	must(t, os.Symlink(binary, dir+"/redis-server"))
}

// startRedis returns the URL of a new server.
func (s *shop) startRedis() string {
	linkRedis(s.t, s.dir)
	address, err := nodes.FreeAddress()
	must(s.t, err)
	host, port, _ := net.SplitHostPort(address)
	s.start(s.t, s.dir, s.dir+"/redis-server", "--bind", host, "--port", port, "--save", "")
	waitForPort(s.t, address)
	return "redis://" + address + "/0"
}
