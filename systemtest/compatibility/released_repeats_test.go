//go:build system

package compatibility

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/release"
)

// Each release contains nearly all tests of the release before. This file finds those repeats by
// their text. In doubt, a test counts as different, and runs.

// testSyntax finds the tests in a formatted source file.
type testSyntax struct {
	// start matches from the first line of a test, which can be an annotation.
	start *regexp.Regexp
	// name has the name of the test as its first group, which is empty for a variable.
	name *regexp.Regexp
}

var vitestSyntax = testSyntax{
	regexp.MustCompile(`(?m)^(for \((.*\n)+?)?? *test[.(]`),
	regexp.MustCompile("(?:test|sequential|\\))\\(\\s*(?:[\"`](.*?)[\"`]|name),\\s"),
}

var syntaxByExtension = map[string]testSyntax{
	".go":   {regexp.MustCompile(`(?m)^func (Test|Fuzz|Example)`), regexp.MustCompile(`func (\w+)`)},
	".py":   {regexp.MustCompile(`(?m)^(@pytest\.mark(.*\n)+?)?(async )?def test_`), regexp.MustCompile(`def (test_\w+)`)},
	".java": {regexp.MustCompile(`(?m)^  @(Parameterized|Repeated)?Test\b`), regexp.MustCompile(`void (\w+)\(`)},
	".mjs":  vitestSyntax,
	".cjs":  vitestSyntax,
	".mts":  vitestSyntax,
	".ts":   vitestSyntax,
}

// A testText reaches to the next test, so it includes the helpers that follow the test.
type testText struct{ name, text string }

func splitTests(t *testing.T, file, code string) (tests []testText) {
	t.Helper()
	syntax := syntaxByExtension[filepath.Ext(file)]
	if filepath.Ext(file) == ".java" {
		code = strings.TrimSuffix(code, "}\n")
	}
	for _, start := range slices.Backward(syntax.start.FindAllStringIndex(code, -1)) {
		text := strings.TrimSpace(code[start[0]:]) + "\n"
		name := syntax.name.FindStringSubmatch(text)
		if name == nil {
			t.Fatalf("%s has a test without a name:\n%s", file, text)
		}
		tests, code = append(tests, testText{cmp.Or(name[1], "${name}"), text}), code[:start[0]]
	}
	slices.Reverse(tests)
	return tests
}

// testsOf returns the tests in a released file, except those that are left out.
func testsOf(t *testing.T, commit, file string) []testText {
	tests := splitTests(t, file, readFile(t, release.Source(t, commit), file))
	if len(tests) == 0 && filepath.Ext(file) != ".go" { // only Go has helpers in such files
		t.Fatalf("found no test in %s of release %s", file, commit)
	}
	return slices.DeleteFunc(tests, func(test testText) bool {
		return slices.Contains(testsLeftOut(commit, file), test.name)
	})
}

// uniqueTests returns, by file, the tests of a release that no later release runs unchanged.
func (s suite) uniqueTests(t *testing.T, commit string) map[string][]string {
	var later []testText
	for _, next := range releasesFrom(commit)[1:] {
		for _, file := range s.files(t, next) {
			later = append(later, testsOf(t, next, file)...)
		}
	}
	unique := map[string][]string{}
	for _, file := range s.files(t, commit) {
		if names := testsNotIn(later, testsOf(t, commit, file)); names != nil {
			unique[file] = names
		}
	}
	return unique
}

// testsNotIn returns the names of the tests whose text is the beginning of no later test.
func testsNotIn(later, tests []testText) (names []string) {
	for _, test := range tests {
		repeats := func(other testText) bool { return strings.HasPrefix(other.text, test.text) }
		if !slices.ContainsFunc(later, repeats) {
			names = append(names, test.name)
		}
	}
	return names
}

var (
	testFolder  = regexp.MustCompile(`^.*?/\w*tests?/`)
	commentLine = regexp.MustCompile(`(?m)^ *(//|# |/\*\*|\* |""").*`)
	// readsManual matches a test that may run the examples of its release's guides.
	readsManual = regexp.MustCompile(`["/]docs["/]|README`)
)

// equalsTodays reports whether a test file and all that it may use are the same in a release and
// in the working tree. The library's own check then runs the released tests.
func equalsTodays(t *testing.T, released, today, file string) bool {
	differs := func(path string) bool {
		text, err := os.ReadFile(filepath.Join(today, path))
		return err != nil || string(text) != readFile(t, released, path)
	}
	return !readsManual.MatchString(readFile(t, released, file)) &&
		!slices.ContainsFunc(withHelpers(t, released, file), differs)
}

// withHelpers returns a test file and the files that it may use: those in the other folders of
// the tests, pytest's fixtures, and the neighbours that any of these files names.
func withHelpers(t *testing.T, root, file string) (used []string) {
	dir := filepath.Dir(file)
	if filepath.Ext(file) == ".go" {
		return get(fs.Glob(os.DirFS(root), dir+"/*_test.go"))(t)
	}
	var neighbours []string
	sort := func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil || entry.IsDir():
		case path == file || filepath.Dir(path) != dir || entry.Name() == "conftest.py":
			used = append(used, path)
		default:
			neighbours = append(neighbours, path)
		}
		return err
	}
	must(t, fs.WalkDir(os.DirFS(root), filepath.Clean(testFolder.FindString(file)), sort))
	for i := 0; i < len(used); i++ {
		code := commentLine.ReplaceAllString(readFile(t, root, used[i]), "")
		for _, path := range neighbours {
			name := strings.TrimSuffix(filepath.Base(path), filepath.Ext(path))
			if strings.Contains(code, name) && !slices.Contains(used, path) {
				used = append(used, path)
			}
		}
	}
	return used
}

func TestSystemQuickChangedTestIsNoRepeat(t *testing.T) {
	t.Parallel()
	// In each file, only the test "b" has the number 1.
	for file, code := range map[string]string{
		"body.go": "func Test_a() {\n}\n\nfunc Test_b() {\n\n\tcheck(1)\n}\n",
		"body.py": "def test_a():\n    pass\n\n\nasync def test_b():\n    assert x == 1\n",
		"cases.py": "def test_a():\n    pass\n\n\n" +
			"@pytest.mark.parametrize(\n    'n', [1]\n)\ndef test_b(n):\n    pass\n",
		"cases.mjs": "test(\"_a\", () => {});\n\ntest.for([\n  1,\n])(\"_b\", () => {});\n",
		"loop.mjs":  "test(\"_a\", () => {});\n\nfor (const n of [1]) {\n  test(`_b`, () => {});\n}\n",
		"cases.java": "class A {\n  @Test\n  void _a() {}\n\n" +
			"  @ParameterizedTest\n  @ValueSource(ints = 1)\n  void _b() {}\n}\n",
	} {
		later := splitTests(t, file, strings.ReplaceAll(code, "1", "12"))
		unique := testsNotIn(later, splitTests(t, file, code))
		if len(later) != 2 || len(unique) != 1 || !strings.HasSuffix(unique[0], "_b") {
			t.Errorf("%s has the tests %q, of which %q have changed", file, later, unique)
		}
	}
}

func TestSystemQuickFileWithChangedHelperIsNoRepeat(t *testing.T) {
	t.Parallel()
	isRepeatAfterChange := map[string]bool{
		"test_a.py": false, "conftest.py": false, "project/jobs.py": false,
		"test_imported.py": false, "indirect.py": false, "test_other.py": true,
	}
	write := func(changed string) string {
		root := t.TempDir()
		must(t, os.MkdirAll(filepath.Join(root, pytestDir, "project"), 0o755))
		for name := range isRepeatAfterChange {
			code := "import test_imported\n"
			if name == "test_imported.py" {
				code = "import indirect\n"
			}
			if name == changed {
				code += "x = 1\n"
			}
			must(t, os.WriteFile(filepath.Join(root, pytestDir, name), []byte(code), 0o600))
		}
		return root
	}
	for changed, want := range isRepeatAfterChange {
		got := equalsTodays(t, write(""), write(changed), pytestDir+"test_a.py")
		equal(t, "repeat after a change of "+changed, got, want)
	}
}
