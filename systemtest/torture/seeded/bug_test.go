package seeded

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

func TestApplyPatch(t *testing.T) {
	const source = "a\nb\nc\nb\nd\n"
	tests := []struct {
		name, patch string
		want        string // empty if the patch must fail
	}{
		{"line numbers are ignored", "--- a/x\n+++ b/x\n@@ -100,3 +100,3 @@\n c\n-b\n+B\n d\n", "a\nb\nc\nB\nd\n"},
		{"two hunks", "--- a/x\n+++ b/x\n@@ -1 +1 @@\n-a\n+A\n@@ -5 +5 @@\n-d\n", "A\nb\nc\nb\n"},
		{"missing lines", "--- a/x\n+++ b/x\n@@ -1 +1 @@\n-z\n+A\n", ""},
		{"ambiguous lines", "--- a/x\n+++ b/x\n@@ -1 +1 @@\n-b\n+B\n", ""},
		{"no hunk", "--- a/x\n+++ b/x\n", ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			files := parsePatch(test.patch)
			if len(files) != 1 || files[0].path != "x" {
				t.Fatalf("files %+v, want x", files)
			}
			got, err := files[0].apply(source)
			if got != test.want || (err == nil) != (test.want != "") {
				t.Errorf("got %q, %v; want %q", got, err, test.want)
			}
		})
	}
}

func TestBugDescription(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(folder(root), 0o700); err != nil {
		t.Fatal(err)
	}
	text := "It forgets\neverything.\n\nFinds: I1, I6\nFaults: kill-all, wipe\nLoad: handoffs\nTest: ./fsm TestMemory -rounds=2 -deep\n\n--- a/x\n+++ b/x\n@@ -1 +1 @@\n-a\n+A\n"
	if err := os.WriteFile(filepath.Join(folder(root), "amnesia.patch"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	all, err := List(root)
	if err != nil || len(all) != 1 {
		t.Fatalf("bugs %v, %v", all, err)
	}
	b := all[0]
	if b.Name != "amnesia" || b.About != "It forgets everything." || !slices.Equal(b.Faults, []string{"kill-all", "wipe"}) || b.Load != "handoffs" || b.Test != (Test{"./fsm", "TestMemory", "-rounds=2 -deep"}) {
		t.Errorf("read %+v", b)
	}
	if found := b.Found([]string{"I9 liveness: slow", "I12 x", "I6 replicas differ: a", "I1 lost: b"}); found != "I6 replicas differ: a" {
		t.Errorf("found %q", found)
	}
	if found := b.Found([]string{"I9 liveness: slow"}); found != "" {
		t.Errorf("found %q, but the bug breaks another guarantee", found)
	}
}

// TestEveryPatchApplies fails if someone changes code or renames a test without updating the patches.
func TestEveryPatchApplies(t *testing.T) {
	root, err := nodes.Repository(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	all, err := List(root)
	if err != nil || len(all) == 0 {
		t.Fatalf("bugs %v, %v", all, err)
	}
	for _, b := range all {
		if _, err := b.writeOverlay(t.TempDir()); err != nil {
			t.Errorf("%s: %v", b.Name, err)
		}
		if b.Test.Name != "" && !testExists(t, filepath.Join(root, b.Test.Package), b.Test.Name) {
			t.Errorf("%s: test %s does not exist", b.Name, b.Test)
		}
	}
}

// The system tests that build these patches are slow, so they would notice a stale one late.
func TestPatchesOfSystemTestsApply(t *testing.T) {
	root, err := nodes.Repository(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	paths, err := filepath.Glob(filepath.Join(root, "systemtest/*/testdata/*.patch"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("patches %v, %v", paths, err)
	}
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err == nil {
			_, err = (&Bug{root: root, files: parsePatch(string(text))}).writeOverlay(t.TempDir())
		}
		if err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func testExists(t *testing.T, dir, name string) bool {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(paths, func(path string) bool {
		source, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(source), "func "+name+"(")
	})
}

// A patch that breaks nothing must not count as found, also in a package without property tests.
func TestOnlyAFailingTestFindsABug(t *testing.T) {
	root := t.TempDir()
	if err := os.MkdirAll(folder(root), 0o700); err != nil {
		t.Fatal(err)
	}
	patch := "It changes a.\n\nFinds: I1\nTest: . TestA\n\n--- a/a.go\n+++ b/a.go\n@@ -1 +1 @@\n-const a = 1\n+const a = "
	for path, text := range map[string]string{
		filepath.Join(root, "go.mod"):                 "module a\n",
		filepath.Join(root, "a.go"):                   "package a\nconst a = 1\n",
		filepath.Join(root, "a_test.go"):              "package a\nimport \"testing\"\nfunc TestA(t *testing.T) { if a < 0 { t.Fail() } }\n",
		filepath.Join(folder(root), "harmless.patch"): patch + "2\n",
		filepath.Join(folder(root), "harmful.patch"):  patch + "-1\n",
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, found := range map[string]bool{"harmless": false, "harmful": true} {
		b, err := Open(root, name)
		if err != nil {
			t.Fatal(err)
		}
		if failure, err := b.RunTest(t.Context()); err != nil || (failure != "") != found {
			t.Errorf("%s: failure %.100q, %v", name, failure, err)
		}
	}
}
