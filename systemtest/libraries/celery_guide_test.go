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
	"github.com/fastqueue/fastqueue/cmd/torture/nodes"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemCeleryGuide runs all examples of docs/celery.md, with the queues and the key that it creates.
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
	finish(t, s.start(t, s.dir, "sh", "-c", `"$0" -m celery --app shop --broker "$1" inspect revoked --json --timeout 60 -d old@shop >revoked.json`, celeryPython(t), redis))
	stop(t, old)
	finish(t, onRedis("-c", `from shop import add
add.apply_async((2, 2), task_id="zipped", compression="zlib", priority=6)
add.AsyncResult("revoked").forget()
add.apply_async((3, 3), task_id="revoked")
(add.s(1, 2) | add.s(3).set(task_id="chained")).delay()`))

	finish(t, s.python("move_tasks.py", redis, "celery"))
	finish(t, s.python("move_results.py", redis))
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

// startRedis returns the URL of a new server. Debian's redis-check-rdb is the server if it is called by that name.
func (s *shop) startRedis() string {
	binary, err := exec.LookPath("redis-check-rdb")
	must(s.t, err)
	must(s.t, os.Symlink(binary, s.dir+"/redis-server"))
	address, err := nodes.FreeAddress()
	must(s.t, err)
	host, port, _ := net.SplitHostPort(address)
	s.start(s.t, s.dir, s.dir+"/redis-server", "--bind", host, "--port", port, "--save", "")
	waitForPort(s.t, address)
	return "redis://" + address + "/0"
}
