//go:build system

package compatibility

import (
	"encoding/xml"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

// A suite runs the tests that were released with a library. They are programs for that release,
// so they run unchanged. They run with today's library and today's node, unless leftOut names
// them or they are repeats.
type suite struct {
	// first is the oldest release that has the library.
	first string
	// pattern finds the test files, from the root of a release.
	pattern string
	// owns chooses among these files, if two suites share them.
	owns func(file string) bool
	// filesPerRun limits the files of one process, so that no subtest takes long.
	filesPerRun int
	// crossed names the files that also run with the released library, and with the released node.
	crossed []string
	run     func(t *testing.T, r suiteRun) []testResult
}

// A suiteRun combines some test files of a release with the library in source and with a node.
type suiteRun struct {
	commit, source, node string
	files                []string
	// only has the names of the tests to run in each file. If it is nil, all tests run.
	only map[string][]string
}

type testResult struct {
	// file has no directory.
	file, name      string
	failed, skipped bool
	output          string
}

func (s suite) check(t *testing.T, expected *expectations) {
	commits := releasesFrom(s.first)
	if fullRelease != release.Latest {
		commits = releases{fullReleaseFrom(t, s.first)}
	}
	commits.eachInParallel(t, func(t *testing.T, commit string) {
		start := func(name string, r suiteRun, prefix string) {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				for _, failure := range failuresOf(t, s.run(t, r), r.only == nil) {
					expected.report(t, commit, prefix+failure)
				}
			})
		}
		files, today, node := s.files(t, commit), todaysSource(t), harness.Program(t)
		released := release.Source(t, commit)
		if commit != fullRelease {
			unique := s.uniqueTests(t, commit)
			t.Logf("no later release has these tests: %q", unique)
			if files = slices.Sorted(maps.Keys(unique)); len(files) > 0 {
				start("unique tests", suiteRun{commit, today, node, files, unique}, "")
			}
			return
		}

		changed := slices.DeleteFunc(slices.Clone(files), func(file string) bool {
			return equalsTodays(t, released, today, file)
		})
		t.Logf("%d of %d files equal today's", len(files)-len(changed), len(files))
		for group := range slices.Chunk(changed, s.filesPerRun) {
			start("from "+filepath.Base(group[0]), suiteRun{commit, today, node, group, nil}, "")
		}

		crossed := slices.DeleteFunc(files, func(file string) bool {
			return !slices.Contains(s.crossed, filepath.Base(file))
		})
		if len(crossed) != len(s.crossed) {
			t.Fatalf("found only %q of %q", crossed, s.crossed)
		}
		if len(crossed) > 0 {
			// With the prefixes, an expected failure excuses only one combination.
			oldNode := suiteRun{commit, today, release.Program(t, commit), crossed, nil}
			start("released node", oldNode, "released node: ")
			oldLibrary := suiteRun{commit, released, node, crossed, nil}
			start("released library", oldLibrary, "released library: ")
		}
	})
}

// files returns the files of a release that are to run, as paths from its root.
func (s suite) files(t *testing.T, commit string) (files []string) {
	root := release.Source(t, commit)
	for _, path := range get(filepath.Glob(filepath.Join(root, s.pattern)))(t) {
		file := get(filepath.Rel(root, path))(t)
		if (s.owns == nil || s.owns(file)) && !isFileLeftOut(commit, file) {
			files = append(files, file)
		}
	}
	if len(files) == 0 {
		t.Fatalf("the release has no file %s", s.pattern)
	}
	return files
}

// failuresOf returns "FILE: TEST" and the output for each failed test. In whole files, some test
// must have passed.
func failuresOf(t *testing.T, results []testResult, areWholeFiles bool) (failures []string) {
	passed := 0
	for _, result := range results {
		switch {
		case result.failed:
			failures = append(failures, result.file+": "+result.name+"\n"+result.output)
		case result.skipped:
			t.Logf("skipped: %s: %s", result.file, result.name)
		default:
			passed++
		}
	}
	t.Logf("%d passed, %d failed", passed, len(failures))
	if passed == 0 && areWholeFiles {
		t.Error("no test has passed")
	}
	return failures
}

// workspace returns a copy of a directory of the release, in which tests may write. They find the
// guides of their release at the usual relative path.
func (r suiteRun) workspace(t *testing.T, dir string) string {
	root, released := t.TempDir(), release.Source(t, r.commit)
	must(t, os.CopyFS(filepath.Join(root, dir), os.DirFS(filepath.Join(released, dir))))
	must(t, os.Symlink(filepath.Join(released, "docs"), filepath.Join(root, "docs")))
	return filepath.Join(root, dir)
}

// execute runs a test runner with the node in its PATH, and lets parse find the results.
func (r suiteRun) execute(t *testing.T, cmd *exec.Cmd, parse func(out []byte) []testResult) []testResult {
	bin := t.TempDir()
	must(t, os.Symlink(r.node, filepath.Join(bin, "fastqueue")))
	cmd.Env = append(cmd.Env, "PATH="+bin+":"+os.Getenv("PATH"))
	// A failed test can leave a process behind that holds the output open.
	cmd.WaitDelay = 10 * time.Second
	out, err := cmd.CombinedOutput()
	results := parse(out)
	hasFailure := slices.ContainsFunc(results, func(result testResult) bool { return result.failed })
	if err != nil && !hasFailure {
		t.Fatalf("%s failed outside a test: %v\n%s", cmd, err, out)
	}
	t.Logf("CPU time: %s", cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
	return results
}

// junitCase is a test in a report in the XML format of JUnit.
type junitCase struct {
	Class    string    `xml:"classname,attr"`
	Name     string    `xml:"name,attr"`
	Failures []string  `xml:"failure"`
	Errors   []string  `xml:"error"`
	Skipped  *struct{} `xml:"skipped"`
}

// executeJUnit runs a test runner that writes a report. A test of each file must have run.
func (r suiteRun) executeJUnit(t *testing.T, cmd *exec.Cmd, report string) []testResult {
	results := r.execute(t, cmd, func(out []byte) (results []testResult) {
		text, err := os.ReadFile(report)
		if err != nil {
			t.Fatalf("%s wrote no report: %v\n%s", cmd, err, out)
		}
		var root struct {
			Direct []junitCase `xml:"testcase"`
			Nested []junitCase `xml:"testsuite>testcase"`
		}
		must(t, xml.Unmarshal(text, &root))
		for _, c := range append(root.Direct, root.Nested...) {
			problems := append(c.Failures, c.Errors...)
			results = append(results, testResult{
				file: r.fileOf(c.Class), name: c.Name, output: strings.Join(problems, "\n"),
				failed: len(problems) > 0, skipped: c.Skipped != nil,
			})
		}
		return results
	})
	for _, file := range r.files {
		hasRun := func(result testResult) bool {
			return result.file == filepath.Base(file) && !result.skipped
		}
		if !slices.ContainsFunc(results, hasRun) {
			t.Errorf("no test of %s has run", file)
		}
		for _, name := range r.only[file] {
			pattern := regexp.MustCompile("^" + namePattern(name))
			if !slices.ContainsFunc(results, func(result testResult) bool { return pattern.MatchString(result.name) }) {
				t.Errorf("%s: %s has not run", file, name)
			}
		}
	}
	return results
}

var parameterInName = regexp.MustCompile(`%[a-zA-Z#$]|\$\{.*\}|\$[\w.]+|\\.`)

// namePattern returns a regular expression for the names that a test gets from its parameters.
func namePattern(name string) string {
	parts := parameterInName.Split(name, -1)
	for i, part := range parts {
		parts[i] = regexp.QuoteMeta(part)
	}
	return strings.Join(parts, `[\s\S]*`)
}

// selectedNames returns a regular expression for the names in r.only.
func (r suiteRun) selectedNames() string {
	var patterns []string
	for _, file := range r.files {
		for _, name := range r.only[file] {
			patterns = append(patterns, namePattern(name))
		}
	}
	return "(" + strings.Join(patterns, "|") + ")"
}

// fileOf finds the file for the class name in a report, such as "tests.test_worker",
// "test/worker.test.mjs" or "com.github.fastqueue.WorkerTest$Nested".
func (r suiteRun) fileOf(class string) string {
	parts := strings.FieldsFunc(class, func(c rune) bool { return strings.ContainsRune("./$", c) })
	for _, file := range r.files {
		if stem, _, _ := strings.Cut(filepath.Base(file), "."); slices.Contains(parts, stem) {
			return filepath.Base(file)
		}
	}
	return class
}
