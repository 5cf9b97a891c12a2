//go:build system

package compatibility

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

func TestSystemManualInPython(t *testing.T) {
	t.Parallel()
	withBothLibraries(t, func(r *reader) {
		t := r.T
		path := []string{filepath.Dir(r.Binary), installed(t, "python", ".venv/bin"), os.Getenv("PATH")}
		r.Env = append(r.Env, "PATH="+strings.Join(path, ":"))
		r.Env = append(r.Env, pythonEnvironment(t, r.source)...)
		r.prints(`python -c 'import fastqueue; print(fastqueue.__path__[0])'`, r.source+"/sdk/python/src/fastqueue")

		r.save("first.py", releasedCode(t, "README.md", "python")[0])
		r.prints("python first.py", "Hello, Ada!")
		all := r.guideSnippets("python")
		for i, s := range all {
			r.save(fmt.Sprintf("snippet%d.py", i), s.code)
		}
		r.runSnippets(all, func(i int) string { return fmt.Sprintf("python -u snippet%d.py", i) })

		r.saveProject("guide", "docs/python.md", "python")
		r.run("cd guide; python -m fastqueue sync jobs:app")
		worker := r.start("the worker of python.md", "cd guide; exec python -m fastqueue work jobs:app")
		r.prints("cd guide; python send.py", "Hello, world")
		r.stop(worker)
		r.prints("cd guide; python plain.py", outputAfter(t, "docs/python.md", "# plain.py"))
		r.saveProject("guide", "docs/testing.md", "python")
		r.run("cd guide; python -m fastqueue check jobs:app; python -m pytest")

		r.saveHandlers("python", ".py", "bank = carrier = mail = None\n")
		r.run("cp -R " + releasedSource(t) + "/docs/examples/shop .")
		r.run("cd handlers; python -m pytest search.py chat.py")
		r.run("cd rollback; python checkout.py")
		r.run("cd shop; python -m pytest")
	})
}

const typeScriptServices = `declare const call: (...args: string[]) => Promise<void>;
export const bank = { charge: call, refund: call }, carrier = { ship: call }, mail = call;
`

func TestSystemManualInTypeScript(t *testing.T) {
	t.Parallel()
	withBothLibraries(t, func(r *reader) {
		t := r.T
		tools := installed(t, "typescript", "node_modules")
		r.run(fmt.Sprintf("mkdir node_modules; ln -s %s node_modules/fastqueue; ln -s %s/{@types,zod,vitest} node_modules",
			typeScriptPackage(t, r.source), tools))
		r.save("first.mts", releasedCode(t, "docs/first-job.md", "ts")[0])
		all := r.guideSnippets("ts")
		for i, s := range all {
			r.save(fmt.Sprintf("snippet%d.mts", i), s.code)
		}
		unnamed := r.saveProject("guide", "docs/typescript.md", "ts")
		for i, name := range []string{"math", "jobs.test", "resizer", "resize"} {
			r.save("guide/"+name+".mts", unnamed[i])
		}
		r.saveHandlers("ts", ".mts", typeScriptServices)
		// The release has checked the types of its examples with its own library.
		r.run(fmt.Sprintf("%s/.bin/tsc --noCheck %t --strict --skipLibCheck --module nodenext --lib es2023,esnext.temporal "+
			"--rewriteRelativeImportExtensions --types node *.mts {guide,handlers,rollback}/*.mts", tools, !r.hasTodaysLibraries()))

		r.prints("node first.mjs", "Hello, Ada!")
		r.runSnippets(all, func(i int) string { return fmt.Sprintf("node snippet%d.mjs", i) })
		r.run("node guide/main.mjs sync")
		worker := r.start("the worker of typescript.md", "exec node guide/worker.mjs")
		r.prints("node guide/send.mjs", "Hello, world")
		r.stop(worker)
		for name, text := range map[string]string{"math": "primes.send(", "resizer": "resize.work("} {
			worker = r.start(name, "exec node guide/"+name+".mjs")
			worker.Says(outputAfter(t, "docs/typescript.md", text))
			defer r.stop(worker)
		}
		r.prints("node guide/resize.mjs", outputAfter(t, "docs/typescript.md", "resize.sendMany("))
		r.run("node guide/main.mjs check; " + tools + "/.bin/vitest run guide/jobs.test.mjs")
	})
}

// goFrame is a program whose argument selects a snippet.
const goFrame = `package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/app"
	"github.com/fastqueue/fastqueue/client/clienttest"
)

var _ = []any{rand.Text, json.Unmarshal, errors.New, fmt.Println, time.Hour, clienttest.Run}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()
	switch os.Args[1] {
%s
	}
}
`

const goServices = `package main

import "context"

var bank, carrier struct {
	Charge, Ship func(context.Context, string, string) error
	Refund       func(context.Context, string) error
}

var mail func(context.Context, string) error

func main() {}
`

// TestSystemManualInGo also types the commands of the guides, which need the queues of the snippets.
func TestSystemManualInGo(t *testing.T) {
	t.Parallel()
	withBothLibraries(t, func(r *reader) {
		t := r.T
		files := func(pattern string) []string { return get(filepath.Glob(r.dir + "/" + pattern))(t) }
		goTool := func(verb string, patterns ...string) {
			args := []string{verb}
			for _, pattern := range patterns {
				args = append(args, files(pattern)...)
			}
			cmd := command(t, todaysSource(t)+"/scripts/go.sh", args...)
			cmd.Dir = r.source
			cmd.Env = append(cmd.Env, "PATH="+filepath.Dir(r.Binary)+":"+os.Getenv("PATH"))
			outputOf(t, cmd)
		}
		r.save("first.go", releasedCode(t, "docs/first-job.md", "go")[0])
		buildGo(t, r.source, r.dir+"/first", r.dir+"/first.go")
		r.prints("./first", "Hello, Ada!")

		all, cases := r.guideSnippets("go"), ""
		for i, s := range all {
			cases += fmt.Sprintf("case \"%d\":\n//line %s:1\n%s\n", i, s.page, s.code)
		}
		r.save("snippets.go", fmt.Sprintf(goFrame, cases))
		buildGo(t, r.source, r.dir+"/snippets", r.dir+"/snippets.go")
		r.runSnippets(all, func(i int) string { return fmt.Sprint("./snippets ", i) })
		r.typeCommands()

		r.saveProject("guide", "docs/go.md", "go")
		r.save("guide/options.go", readFile(t, releasedSource(t), "systemtest/libraries/testdata/go_guide/options.go"))
		goTool("test", "guide/*.go")
		r.saveHandlers("go", ".go", goServices)
		for _, folder := range []string{"handlers", "rollback"} {
			goTool("vet", folder+"/*.go")
		}
	})
}

// typeCommands runs the commands of the guides in one shell, with the command line that belongs to
// the reader's libraries, and compares their output with the pages.
func (r *reader) typeCommands() {
	t := r.T
	var all []snippet
	for _, page := range append(guidePages(t), "docs/workers.md#Run a shell script", "docs/on-call.md") {
		if page == "docs/outbox.md" || page == "docs/long-jobs.md" { // they need other servers or machines
			continue
		}
		blocks := append(releasedBlocks(t, page), harness.Example{})
		for i, b := range blocks {
			if b.Language == "sh" && !strings.Contains(b.Text, "--follow") {
				all = append(all, snippet{page: page, code: b.Text})
				if blocks[i+1].Language == "text" {
					all[len(all)-1].output = blocks[i+1].Text
				}
			}
		}
	}
	if len(all) < 10 {
		t.Fatalf("the guides have only %d blocks of commands", len(all))
	}
	program := r.Binary
	if !r.hasTodaysLibraries() {
		program = release.Program(t, release.Latest)
	}
	const endOfBlock = "\n-- end of block --\n"
	script := fmt.Sprintf("mkdir bin; ln -s %s bin/fastqueue; PATH=$PWD/bin:$PATH\n", program)
	for _, s := range all {
		script += s.code + "\nprintf %s '" + endOfBlock + "'\n"
	}
	printed := strings.Split(r.run(script)+"\n", endOfBlock)
	for i, s := range all {
		if s.output != "" {
			equal(t, s.page+": output of "+s.code, withoutChanging(printed[i]), withoutChanging(s.output))
		}
	}
}

const javaServices = `package shop;

class Services {
  interface Api {
    void charge(String order, String key) throws Exception;
    void refund(String key) throws Exception;
    void ship(String order, String key) throws Exception;
  }

  static Api bank, carrier;

  static void mail(String order) {}
}
`

// TestSystemManualInJava runs each Spring snippet as an application, in turn and in one JVM.
func TestSystemManualInJava(t *testing.T) {
	t.Parallel()
	withBothLibraries(t, func(r *reader) {
		t := r.T
		all := r.guideSnippets("java")
		var classes []string
		r.save("Snippets.java", readFile(t, releasedSource(t), "systemtest/manual/testdata/Snippets.java"))
		for _, s := range all {
			classes = append(classes, regexp.MustCompile(`class (\w+)`).FindStringSubmatch(s.code)[1])
			r.save("Snippets.java", s.code+"\n")
		}
		r.save("First.java", releasedCode(t, "docs/first-job.md", "java")[0])
		r.save("Checkout.java", releasedCode(t, "docs/rollback.md", "java")[0])
		r.save("Services.java", javaServices)
		r.saveProject(".", "docs/java.md#Without Spring", "java")
		_, classPath := javaCheck(t, r.source, "classpath")
		r.Env = append(r.Env, "CLASSPATH=.:"+classPath)
		r.run("javac -J" + strings.Join(shortJavaRun, " -J") + " -parameters -d . *.java")

		java := "exec java " + strings.Join(shortJavaRun, " ") + " "
		jvm := r.start("Spring", java+"-Dlogging.threshold.console=OFF Snippets "+strings.Join(classes, " "))
		for i, s := range all {
			harness.Eventually(t, classes[i]+" prints what "+s.page+" shows", func() error {
				_, text, _ := strings.Cut(jvm.Output(), "begin "+classes[i]+"\n")
				lines := slices.Collect(strings.Lines(text))
				if s.page == "docs/topics.md" { // its subscribers run concurrently
					slices.Sort(lines)
				}
				if got := strings.Join(lines, ""); got != s.output+"\n" {
					return fmt.Errorf("it prints\n%sthe page has\n%s", got, s.output)
				}
				return nil
			})
			r.save(classes[i], "") // ends the application
			jvm.Says("end " + classes[i])
		}

		r.start("the worker of java.md", java+"Work")
		for _, class := range []string{"Send", "Publish"} {
			r.prints(java+class+" 2>log", outputAfter(t, "docs/java.md", "// "+class+".java"))
		}
	})
}
