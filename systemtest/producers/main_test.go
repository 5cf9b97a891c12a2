//go:build system

package producers

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// library is a way to send messages.
type library struct {
	name       string
	command    []string
	usesStream bool
	combines   bool // sends that overlap share requests
}

const python, pythonDriver = "../../sdk/python/.venv/bin/python", "../../sdk/python/tests/contract_producer.py"

var libraries = []library{
	{name: "go-http", command: []string{os.Args[0], "-driver", "http"}, combines: true},
	{name: "go-stream", command: []string{os.Args[0], "-driver", "stream"}, usesStream: true},
	{name: "python", command: []string{python, pythonDriver, "thread"}},
	{name: "asyncio", command: []string{python, pythonDriver, "async"}, combines: true},
	{name: "typescript", command: []string{"node", "../../sdk/typescript/test/contract-producer.mjs"}, combines: true},
	{name: "java", command: []string{"java", "@../../sdk/java/client/target/programs.args", "com.github.fastqueue.ContractProducer"}, combines: true},
}

var asDriver = flag.String("driver", "", "be the driver of the Go client, with http or stream")

func TestMain(m *testing.M) {
	if flag.Parse(); *asDriver == "" {
		harness.Main(m)
	} else if err := drive(*asDriver, flag.Arg(0)); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// forEachLibrary runs the libraries together, because they mostly wait.
func forEachLibrary(t *testing.T, test func(*testing.T, library)) {
	var running sync.WaitGroup
	for _, l := range libraries {
		running.Go(func() { t.Run(l.name, func(t *testing.T) { test(t, l) }) })
	}
	running.Wait()
}

// patience limits each wait of a test.
const patience = 2 * time.Minute

type fields = map[string]any

// call and result are the lines that doc.go describes.
type call struct {
	ID       int      `json:"id"`
	Call     string   `json:"call"`
	Queue    string   `json:"queue"`
	Name     string   `json:"name,omitempty"`
	Seconds  int      `json:"seconds"`
	Settings fields   `json:"settings,omitempty"`
	Messages []fields `json:"messages,omitempty"`
}

type result struct {
	ID      int            `json:"id"`
	Error   string         `json:"error"`
	Outcome client.Outcome `json:"outcome"`
}

// success is the outcome of a call that has not failed.
const success client.Outcome = "success"

// driver is the running program of a library.
type driver struct {
	t       *testing.T
	keyFile string
	in      *json.Encoder
	calls   int
	results sync.Map // a channel for each ID
	ended   chan struct{}
}

func startDriver(t *testing.T, l library, url, key string, retryTimeout time.Duration, env ...string) *driver {
	d := &driver{t: t, keyFile: filepath.Join(t.TempDir(), "key"), ended: make(chan struct{})}
	d.useKey(key)
	cmd := exec.CommandContext(t.Context(), l.command[0], l.command[1:]...)
	cmd.Args = append(cmd.Args, fmt.Sprint(retryTimeout.Seconds()))
	cmd.Env = append(os.Environ(), "FASTQUEUE_URL="+url, "FASTQUEUE_API_KEY_FILE="+d.keyFile)
	cmd.Env = append(cmd.Env, env...)
	cmd.Stderr = t.Output()
	in, err := cmd.StdinPipe()
	must(t, err)
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context has killed it
	d.in = json.NewEncoder(in)
	go func() {
		defer close(d.ended)
		for lines := json.NewDecoder(out); ; {
			var r result
			if lines.Decode(&r) != nil {
				return
			}
			if to, ok := d.results.LoadAndDelete(r.ID); ok {
				to.(chan result) <- r
			}
		}
	}()
	return d
}

func (d *driver) useKey(key string) { must(d.t, os.WriteFile(d.keyFile, []byte(key), 0o600)) }

func (d *driver) begin(c call) chan result {
	d.calls++
	c.ID = d.calls
	pending := make(chan result, 1)
	d.results.Store(c.ID, pending)
	must(d.t, d.in.Encode(c))
	return pending
}

func (d *driver) await(what string, pending chan result) (r result) {
	d.t.Helper()
	select {
	case r = <-pending:
	case <-d.ended:
		d.t.Fatalf("%s: the driver has ended", what)
	case <-time.After(patience):
		d.t.Fatalf("%s: no result after %s", what, patience)
	}
	if r.Error == "" {
		r.Outcome = success
	}
	return r
}

// expect ends the test if a call has another outcome.
func (d *driver) expect(what string, pending chan result, want client.Outcome) {
	d.t.Helper()
	if r := d.await(what, pending); r.Outcome != want {
		d.t.Fatalf("%s: the outcome is %q, want %q. %s", what, r.Outcome, want, r.Error)
	}
}

func until(t *testing.T, what string, isTrue func() bool) {
	t.Helper()
	must(t, nodes.Until(t.Context(), patience, what, func() error {
		if !isTrue() {
			return errors.New("not yet")
		}
		return nil
	}))
}

var must = harness.Must
