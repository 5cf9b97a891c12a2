//go:build system

package manual

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// fakeBrowser has the part of EventSource that the guide uses, and prints each text of the page.
const fakeBrowser = `
class EventSource extends EventTarget {
  constructor(path) { super(); this.read(path); }
  async read(path) {
    let rest = "";
    for await (const text of (await fetch(process.argv[2] + path)).body.pipeThrough(new TextDecoderStream())) {
      const events = (rest + text).split("\n\n");
      rest = events.pop();
      for (const event of events) {
        if (event.startsWith("event: end")) this.dispatchEvent(new Event("end"));
        else this.onmessage({ data: event.match(/^data: (.*)/m)[1] });
      }
    }
  }
  close() { console.log("closed"); }
}
show(process.argv[3], { set textContent(text) { console.log(JSON.stringify(text)); } });
`

// gatedModel makes the model of the guide wait after the first word of its last turn, until a file exists.
const gatedModel = `
stand_in = model

def model(history):
    print("paid call", len(history), flush=True)
    for word in stand_in(history):
        yield word
        while len(history) > 1 and not os.path.exists("go-on"):
            time.sleep(0.1)
            yield ""

def search(query):
    return "€" * 1_000_000
`

func TestSystemAgentOfTheGuide(t *testing.T) {
	t.Parallel()
	p := newProject(t, "agents.md", 4)
	p.save("agent.py", p.Blocks[0].Text)
	p.save("web.py", p.Blocks[1].Text)
	p.save("page.mjs", p.Blocks[2].Text+fakeBrowser)
	p.run("python -m pip install --quiet --disable-pip-version-check --target packages flask")
	address := fixture.FreeAddress(t)
	_, port, err := net.SplitHostPort(address)
	must(t, err)
	url := "http://127.0.0.1:" + port
	p.start("web", "env PYTHONPATH=packages python -m flask --app web run --port "+port).Says("Running on")
	work := func() *harness.Process { return p.start("worker", "python -m fastqueue work agent:app") }
	ask := func() (string, *harness.Process) {
		id := p.run("curl -fsS -d weather " + url + "/chats/ada")
		return id, p.start("browser", "node page.mjs "+url+" "+id)
	}
	const firstWords, whole = `"SEARCH the weather \nIt "`, `"SEARCH the weather \nIt is sunny in Lisbon. \n"` + "\nclosed"

	worker := work()
	id, browser := ask()
	browser.Says(whole)
	if got := p.run("curl -fsS -H 'Last-Event-ID: 20' " + url + "/answers/" + id); strings.Contains(got, "weather") || !strings.Contains(got, "Lisbon") {
		t.Errorf("a browser that reconnects after the first turn gets %s", got)
	}
	if got := p.run("curl -sS -o /dev/null -w '%{http_code}' " + url + "/answers/" + id[:len(id)-4] + "ffff"); got != "404" {
		t.Errorf("an unknown ID has the status %s", got)
	}

	must(t, worker.Kill())
	large := strings.Replace(p.Blocks[0].Text, `job.step(f"search-`, `large_step(job, f"search-`, 1)
	p.save("agent.py", fmt.Sprintf("%s\n\n%s\n%s", large, p.Blocks[3].Text, gatedModel))
	worker = work()
	replaced, browser := ask()
	browser.Says(firstWords)
	stopped, next := ask()
	browser.Says("closed")
	next.Says(firstWords)
	p.run("curl -fsS -X POST " + url + "/chats/ada/stop")
	next.Says("closed")
	for _, id := range []string{replaced, stopped} {
		if job, err := p.Client.PeekOne(t.Context(), "chat.answer", client.ByID(id)); err != nil || job.State != client.Cancelled {
			t.Errorf("the answer %s is %s; error %v", id, job.State, err)
		}
	}

	_, browser = ask()
	browser.Says(firstWords)
	must(t, worker.Kill())
	p.save("go-on", "")
	worker = work()
	harness.EventuallyWithin(t, 3*harness.Patience, "the page has the whole answer once", func() error {
		if !strings.Contains(browser.Output(), whole) {
			return fmt.Errorf("it has shown\n%s", browser.Output())
		}
		return nil
	})
	if log := worker.Output(); strings.Contains(log, "paid call 1") || !strings.Contains(log, "paid call 3") {
		t.Errorf("after the crash, the worker has logged\n%s", log)
	}
}
