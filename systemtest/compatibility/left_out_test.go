//go:build system

package compatibility

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

const (
	pytestDir  = "sdk/python/tests/"
	vitestDir  = "sdk/typescript/test/"
	starterDir = "sdk/java/spring-boot-starter/src/test/java/com/github/fastqueue/spring/"
)

// leftOut lists the released tests that do not run. A test that shows a break does not belong
// here, but in expectedFailures.
//
// In Go, the type checker finds the tests that use private names (see goTests). In the other
// languages, a test that only borrows a private name runs for as long as that name exists.
var leftOut = []omission{
	{
		reason:  "They test private modules.",
		commits: []string{release.Level2, release.Level3, release.Level4, release.Level5},
		tests:   []releasedTest{{file: pytestDir + "test_http.py"}},
	},
	{
		reason:  "They test private modules.",
		commits: []string{release.Level3, release.Level4, release.Level5},
		tests: []releasedTest{
			{file: pytestDir + "test_gate.py"},
			{file: pytestDir + "test_slots.py"},
			{file: vitestDir + "frame.test.mjs"},
			{file: vitestDir + "gate.test.mjs"},
			{file: vitestDir + "leases.test.mjs"},
			{file: vitestDir + "pool.test.mjs"},
		},
	},
	{
		reason:  "They test private modules.",
		commits: []string{release.Level4, release.Level5},
		tests: []releasedTest{
			{file: pytestDir + "test_old_cluster.py"},
			{pytestDir + "test_option_names.py", "test_each_option_has_its_name"},
		},
	},
	{
		reason: "Their fixtures import a private name, and Django 6 needs a newer Python than the " +
			"one that the library's tools are installed for.",
		commits: []string{release.Level2, release.Level3, release.Level4, release.Level5},
		tests: []releasedTest{
			{file: "sdk/python/django_tests/test_failures.py"},
			{file: "sdk/python/django_tests/test_tasks.py"},
		},
	},
	{
		reason:  "They test private modules, or read the imports in the library's source.",
		commits: []string{release.Level5},
		tests: []releasedTest{
			{file: pytestDir + "test_batch_slots.py"},
			{file: pytestDir + "test_layers.py"},
			{file: vitestDir + "imports.test.mjs"},
		},
	},
	{
		reason: "They need Django 6, web servers or Redis, which the library's tools lack. The steps " +
			"django, frameworks and libraries run today's versions of these files.",
		commits:   []string{release.Level5},
		unchanged: true,
		tests: []releasedTest{
			{file: "sdk/python/django_tests/test_limits.py"},
			{file: "sdk/python/framework_tests/test_django.py"},
			{file: "sdk/python/framework_tests/test_fastapi.py"},
			{file: "sdk/python/redis_tests/test_move_results.py"},
			{file: "sdk/python/redis_tests/test_move_tasks.py"},
		},
	},
	{
		reason:  "It needs the machine to itself. The step java_heap runs today's version.",
		commits: []string{release.Level4, release.Level5},
		tests:   []releasedTest{{file: starterDir + "FullHeapTest.java"}},
	},
	{
		reason: "They expect warnings from listeners that only strict mode adds, so they pass only " +
			"after a strict test in the same process. Today's versions turn strict mode on.",
		commits: []string{release.Level5},
		tests: []releasedTest{
			{pytestDir + "test_app_sqlalchemy.py", "test_step_with_uncommitted_writes"},
			{pytestDir + "test_app_sqlalchemy.py", "test_send_warns_only_between_a_write_and_its_commit"},
			{pytestDir + "test_app_sqlalchemy.py", "test_send_warns_only_in_the_task_that_has_written"},
		},
	},
	{
		reason:  "It fails as soon as the library or the node gains a setting, which breaks no program.",
		commits: []string{release.Level2},
		tests: []releasedTest{
			{pytestDir + "test_producer.py", "test_library_knows_all_settings_of_a_queue"},
		},
	},
	{
		reason: "Their proxy imitates an old cluster by replacing level 3 in the responses, and a " +
			"newer node reports another level.",
		commits: []string{release.Level3},
		tests: []releasedTest{
			{pytestDir + "test_celery_control.py", "test_worker_takes_commands_when_the_level_has_risen"},
			{pytestDir + "test_celery_control.py", "test_worker_names_a_missing_right_when_the_level_has_risen"},
		},
	},
	{
		reason: "They expect errors for values that 0.3 accepted, and that now get a warning. " +
			"Today's tests check the values that are still rejected.",
		commits: []string{release.Level3},
		tests: []releasedTest{
			{pytestDir + "test_arrival.py", "test_changed_value_is_rejected"},
			{vitestDir + "arrival.test.mjs", "values that JSON would lose are rejected"},
		},
	},
	{
		reason:  "It calls methods whose signatures differ between the releases (see clientExceptions).",
		commits: []string{release.Schema2},
		tests:   []releasedTest{{"client/calls_test.go", "TestCallsOnTheWire"}},
	},
	{
		reason: "It has a literal of Group without field names. As in Go's own promise, " +
			"a struct may gain fields.",
		commits: []string{release.Level1, release.Level2},
		tests:   []releasedTest{{"client/calls_test.go", "TestRequestsOfCalls"}},
	},
	{
		reason: "Its warning is only for types of the main module, and these tests are compiled " +
			"outside any module. Today's tests have the same one.",
		commits: []string{release.Level5},
		tests:   []releasedTest{{"client/mistake_test.go", "TestStepThatDropsAFieldIsReported"}},
	},
	{
		reason:  "They compare files of the repository with each other, and do not use the library.",
		commits: []string{release.Level3, release.Level4, release.Level5},
		tests: []releasedTest{
			{file: "client/explanation_test.go"},
			{pytestDir + "test_explanations.py", "test_the_django_backend_explains_its_options"},
			{pytestDir + "test_explanations.py", "test_the_celery_module_explains_its_options"},
			{vitestDir + "package.test.mjs", "the package.json for Git URLs describes this package"},
			{starterDir + "StartTest.java", "idesGetDescriptionsOfAllProperties"},
		},
	},
}

type omission struct {
	reason  string
	commits []string
	tests   []releasedTest
	// unchanged demands that today's files equal the released ones, because they run in their place.
	unchanged bool
}

// A releasedTest without a name stands for the whole file.
type releasedTest struct{ file, name string }

func testsLeftOut(commit, file string) (names []string) {
	for _, entry := range leftOut {
		for _, test := range entry.tests {
			if test.file == file && slices.Contains(entry.commits, commit) {
				names = append(names, test.name)
			}
		}
	}
	return names
}

func isFileLeftOut(commit, file string) bool {
	return slices.Contains(testsLeftOut(commit, file), "")
}

func TestSystemLeftOutTestsExist(t *testing.T) {
	t.Parallel()
	for _, entry := range leftOut {
		if entry.reason == "" || len(entry.commits) == 0 {
			t.Errorf("%q need a reason and a release", entry.tests)
		}
		for _, commit := range entry.commits {
			source := release.Source(t, commit)
			for _, test := range entry.tests {
				code, err := os.ReadFile(filepath.Join(source, test.file))
				declaration := `(func |def |void |\(")` + regexp.QuoteMeta(test.name) + `[("]`
				if err != nil || test.name != "" && !regexp.MustCompile(declaration).Match(code) {
					t.Errorf("release %s has no test %q: remove it from leftOut", commit, test)
				}
				if entry.unchanged && string(code) != readFile(t, todaysSource(t), test.file) {
					t.Errorf("%s differs from release %s, whose version no longer runs: "+
						"restore it, and put new tests into another file", test.file, commit)
				}
			}
		}
	}
}
