//go:build system

package manual

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemGuidesInJava runs each Spring snippet as an application, in turn and in one JVM. They
// must print what the pages show, and leave the queues, jobs and schedules that App leaves.
func TestSystemGuidesInJava(t *testing.T) {
	t.Parallel()
	r, all, dir := harness.NewReader(t), snippets(t), t.TempDir()
	jvm, classes := startSpringSnippets(r, dir, all)
	for i, s := range all {
		printed := func() []string {
			_, text, _ := strings.Cut(jvm.Output(), "begin "+classes[i]+"\n")
			text, _, _ = strings.Cut(text, "end "+classes[i]+"\n")
			lines := slices.Collect(strings.Lines(text))
			if s.page == "topics.md" { // its subscribers run concurrently
				slices.Sort(lines)
			}
			return lines
		}
		compare := func() error {
			if got := strings.Join(printed(), ""); got != s.output+"\n" {
				return fmt.Errorf("it prints\n%sthe page has\n%s", got, s.output)
			}
			return nil
		}
		harness.Eventually(t, s.page+" shows the output of "+classes[i], compare)
		if s.hasOnDead() {
			sendInvalidPayload(r)
			s.output += "\nwages.pay failed: \"" + invalidPayload + `"`
			harness.Eventually(t, "the invalid payload is reported", compare)
		}
		must(t, os.WriteFile(dir+"/"+classes[i], nil, 0o600))
		jvm.Says("end " + classes[i])
		must(t, compare())
	}
	if log := harness.ReadText(t, dir+"/log"); strings.Contains(log, "with other settings") {
		t.Errorf("the starter warns about the settings of a snippet:\n%s", log)
	}

	withApp, command := harness.NewReader(t), goProgram(t, all)
	runSnippets(withApp, all, command)
	// Only Spring has got the invalid payload.
	hasOtherJobs := func(line string) bool { return strings.Contains(line, "Name:wages.") }
	left, want := leftovers(r), slices.DeleteFunc(leftovers(withApp), hasOtherJobs)
	if missing := lacking(want, left); len(missing) > 0 {
		t.Errorf("App leaves\n%q\nbut Spring leaves\n%q", missing, lacking(left, want))
	}
}

func startSpringSnippets(r *harness.Reader, dir string, all []snippet) (*harness.Process, []string) {
	t := r.T
	var classes []string
	source := harness.ReadText(t, "testdata/Snippets.java")
	for _, s := range all {
		class := regexp.MustCompile(`^@Component\nclass (\w+)`).FindStringSubmatch(s.code["java"])
		if class == nil {
			t.Fatalf("%s: want a class with @Component, got\n%s", s.page, s.code["java"])
		}
		classes, source = append(classes, class[1]), source+s.code["java"]+"\n"
	}
	must(t, os.WriteFile(dir+"/Snippets.java", []byte(source), 0o600))
	classpath := dir + ":" + harness.SpringClasspath(t)
	build(t, "javac", "-J-XX:TieredStopAtLevel=1", "-parameters", "-cp", classpath, dir+"/Snippets.java")
	script := fmt.Sprintf("cd %s; exec java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC "+
		"-Dlogging.threshold.console=OFF -Dlogging.file.name=log -cp %q Snippets %s",
		dir, classpath, strings.Join(classes, " "))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(harness.Tail(harness.ReadText(t, dir+"/log"), 8<<10))
		}
	})
	return harness.StartProcess(t, "Spring", "bash", r.Env, []string{"-c", script}), classes
}
