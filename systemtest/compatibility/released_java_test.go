//go:build system

package compatibility

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

const junitConsole = "org.junit.platform:junit-platform-console-standalone:1.14.5"

func TestSystemReleasedJavaClientTests(t *testing.T) {
	t.Parallel()
	suite{
		first:       release.Level3,
		pattern:     "sdk/java/client/src/test/java/com/github/fastqueue/*Test.java",
		filesPerRun: 4,
		crossed:     []string{"ProducerTest.java", "WorkerTest.java"},
		run:         javaClient.runJUnit,
	}.check(t, expectFailures(t))
}

// The tests of the outbox need PostgreSQL.
func TestSystemReleasedJavaStarterTests(t *testing.T) {
	t.Parallel()
	suite{
		first:       release.Level3,
		pattern:     starterDir + "*Test.java",
		filesPerRun: 8,
		run:         javaStarter.runJUnit,
	}.check(t, expectFailures(t))
}

// onlyForBoot4 matches the jars that the starter is compiled with, but that an application for
// Spring Boot 3 lacks.
var onlyForBoot4 = regexp.MustCompile(`/spring-boot-health/|/tools/jackson/`)

// runJUnit runs the tests as their release compiled them, like an application that gets newer jars.
func (m javaModule) runJUnit(t *testing.T, r suiteRun) []testResult {
	released := release.Source(t, r.commit)
	classPath := []string{javaTool(t, junitConsole), m.built(t, released, "test-classes"), m.jar(t, r.source)}
	classPath = append(classPath, slices.DeleteFunc(m.dependencies(t, r.source), onlyForBoot4.MatchString)...)

	dir := r.workspace(t, "sdk/java/"+string(m))
	cmd := javaCommand(t, "-ea", "-cp", strings.Join(classPath, ":"),
		"org.junit.platform.console.ConsoleLauncher", "execute", "--disable-ansi-colors",
		"--include-engine=junit-jupiter", "--reports-dir="+dir)
	cmd.Dir = dir
	if r.only != nil {
		cmd.Args = append(cmd.Args, "--include-methodname=.*#"+r.selectedNames())
	}
	for _, file := range r.files {
		_, path, _ := strings.Cut(strings.TrimSuffix(file, ".java"), "src/test/java/")
		class := strings.ReplaceAll(path, "/", ".")
		cmd.Args = append(cmd.Args, "--select-class="+class)
		for _, test := range testsLeftOut(r.commit, file) {
			cmd.Args = append(cmd.Args, "--exclude-methodname="+regexp.QuoteMeta(class+"#"+test))
		}
	}
	return r.executeJUnit(t, cmd, filepath.Join(dir, "TEST-junit-jupiter.xml"))
}
