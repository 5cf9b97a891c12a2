//go:build system

package manual

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// handlerGuides has the page or section of each app. testdata/handlers has what the pages call "your code".
var handlerGuides = map[string]string{"chat": apiSection, "search": "batch-handlers.md"}

const springFrame = `import com.github.fastqueue.*;
import com.github.fastqueue.spring.*;
import java.util.*;
import org.springframework.context.annotation.Bean;

abstract class Listeners {
  abstract static class TooManyRequests extends Exception {
    abstract java.time.Duration retryAfter();
  }
  abstract String llm(String prompt) throws TooManyRequests;
  abstract List<float[]> model(List<String> texts);
%s
}
`

// TestSystemHandlerGuides runs the apps of the guides to rate limits and batches, and sends them
// jobs. It only compiles their Spring listeners.
func TestSystemHandlerGuides(t *testing.T) {
	t.Parallel()
	sdk, err := filepath.Abs("../../sdk")
	must(t, err)
	t.Run("python", func(t *testing.T) {
		p, python := newGuideProject(t, "python", ".py"), sdk+"/python/.venv/bin/python"
		p.Bash("cd " + p.dir + "; " + python + " -m pytest --quiet search.py >&2")
		p.work(python + " -m fastqueue work $APP:app")
		p.answers("search.count", "ab", "2")
		_, err := p.result(p.send("search.count", "")[0])
		if err == nil || !strings.Contains(err.Error(), "empty text") {
			t.Errorf("the job with an empty text has ended with %v", err)
		}
	})
	t.Run("ts", func(t *testing.T) {
		p := newGuideProject(t, "ts", ".mts")
		compileTypeScript(t, p.dir+"/chat.mts", p.dir+"/search.mts")
		p.Bash("cd " + p.dir + `; echo 'await (await import(process.argv[2])).app.work()' >worker.mjs`)
		p.work("node worker.mjs ./$APP.mjs")
	})
	t.Run("go", func(t *testing.T) {
		p := newGuideProject(t, "go", ".go")
		build(t, "go", "build", "-ldflags=-s", "-o", p.dir+"/worker",
			p.dir+"/chat.go", p.dir+"/search.go", p.dir+"/services.go")
		p.work("./worker $APP")
	})
	t.Run("spring", func(t *testing.T) {
		dir, listeners := t.TempDir(), ""
		for _, page := range handlerGuides {
			listeners += codeOf(t, page, "java")
		}
		must(t, os.WriteFile(dir+"/Listeners.java", fmt.Appendf(nil, springFrame, listeners), 0o600))
		build(t, "javac", "-cp", harness.SpringClasspath(t), dir+"/Listeners.java")
	})
}

func build(t *testing.T, compiler string, args ...string) {
	t.Helper()
	if out, err := exec.Command(compiler, args...).CombinedOutput(); err != nil {
		t.Fatalf("the examples do not compile: %v\n%s", err, out)
	}
}

// codeOf joins all blocks of a language.
func codeOf(t *testing.T, page, language string) (code string) {
	t.Helper()
	for _, b := range harness.BlocksOf(t, "docs/"+page) {
		if b.Language == language {
			code += b.Text + "\n\n"
		}
	}
	if code == "" {
		t.Fatalf("%s has no block of %s", page, language)
	}
	return code
}

// guideProject is a node, and a folder with the services and a file for each of the handlerGuides.
type guideProject struct {
	*harness.Reader
	dir string
}

func newGuideProject(t *testing.T, language, extension string) guideProject {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/handlers")))
	for name, page := range handlerGuides {
		must(t, os.WriteFile(filepath.Join(dir, name+extension), []byte(codeOf(t, page, language)), 0o600))
	}
	return guideProject{harness.NewReader(t), dir}
}

// work starts a worker for each $APP, and checks the job types that all languages have.
func (p guideProject) work(command string) {
	for name := range handlerGuides {
		script := fmt.Sprintf("cd %s; APP=%s; exec %s", p.dir, name, command)
		harness.StartProcess(p.T, name, "bash", p.Env, []string{"-c", script})
	}
	p.pausesAndResumes()
	p.sharesALimiter()
	p.embedsTogether()
}

func (p guideProject) sharesALimiter() {
	p.answers("chat.summarize", "a text", "SUMMARIZE: A TEXT")
	p.answers("chat.translate", "a text", "TRANSLATE: A TEXT")
	for _, member := range []string{"chat.summarize", "chat.translate"} {
		q, err := p.Client.Queue(p.T.Context(), member)
		must(p.T, err)
		limiter, err := p.Client.Queue(p.T.Context(), q.LimitedBy)
		if err != nil || limiter.Name != "chat.provider" || limiter.MaxLeased != 20 || limiter.MaxPerSecond != 8 {
			p.T.Errorf("%s has the limiter %+v: %v", member, limiter, err)
		}
	}
	p.Bash("fastqueue queue update chat.summarize --limited-by chat.provider")
}

func (p guideProject) pausesAndResumes() {
	limited := p.send("chat.ask", "too much")[0]
	harness.Eventually(p.T, "the queue shows which job has paused it", func() error {
		if shown := p.Bash("fastqueue queue show chat.ask"); !strings.Contains(shown, limited.ID) {
			return fmt.Errorf("it shows\n%s", shown)
		}
		return nil
	})
	p.Bash("fastqueue queue resume chat.ask")
	p.answers("chat.ask", "hello", "HELLO")
	harness.Eventually(p.T, "the job keeps its delay, and has used no attempt", func() error {
		m, err := limited.Status(p.T.Context())
		if err != nil || m.State != client.Delayed || m.Attempts != 0 {
			return fmt.Errorf("it is %s after %d attempts: %v", m.State, m.Attempts, err)
		}
		return nil
	})
}

// The model's vector has the length of the text and the size of its batch.
func (p guideProject) embedsTogether() {
	var vectors []string
	for _, job := range p.send("search.embed", "a", "bb", "cccc") {
		vector, err := p.result(job)
		must(p.T, err)
		vectors = append(vectors, vector)
	}
	if want := []string{"[1 3]", "[2 3]", "[4 3]"}; !slices.Equal(vectors, want) {
		p.T.Errorf("the vectors are %q, want %q", vectors, want)
	}
}

func (p guideProject) answers(queue, text, want string) {
	p.T.Helper()
	if got, err := p.result(p.send(queue, text)[0]); err != nil || got != want {
		p.T.Errorf("%s has returned %q, want %q: %v", queue, got, want, err)
	}
}

func (p guideProject) send(queue string, texts ...string) []app.Ref[any] {
	harness.Eventually(p.T, "the worker has created "+queue, func() error {
		_, err := p.Client.Queue(p.T.Context(), queue)
		return err
	})
	sender := app.New("sender")
	sender.Use(p.Client)
	jobs, err := app.Remote[string, any](sender, queue).SendBatch(p.T.Context(), texts)
	must(p.T, err)
	return jobs
}

func (p guideProject) result(job app.Ref[any]) (string, error) {
	ctx, cancel := context.WithTimeout(p.T.Context(), harness.Patience)
	defer cancel()
	value, err := job.Result(ctx)
	return fmt.Sprint(value), err
}
