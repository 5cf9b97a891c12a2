//go:build long || system

package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

func TestApplyFolders(t *testing.T) {
	t.Parallel()
	a, root := newApplier(t), t.TempDir()+"/"
	for path, content := range map[string]string{
		"conf/a.yaml": "queues: [{name: a}]", "conf/b.JSON": `{"queues": [{"name": "b"}]}`,
		"conf/README.md": "no", "conf/a.yaml~": "no", "conf/._a.yaml": "no", "conf/apply.schema.json": "no",
		"mounted/..2026_01_01/a.yml": "queues: [{name: a}, {name: b}]",
		"tree/a[1].yaml":             "queues: [{name: a}]", "tree/teams/b/b.yaml": "queues: [{name: b}]",
		"empty/.gitkeep": "", "broken/a.yaml": "queues: []", "cut/a.yaml": "queues: []", "cut/b.yaml": "",
	} {
		must(t, os.MkdirAll(filepath.Dir(root+path), 0o700))
		must(t, os.WriteFile(root+path, []byte(content), 0o600))
	}
	for link, target := range map[string]string{
		"mounted/..data": "..2026_01_01", "mounted/a.yml": "..data/a.yml", "broken/b.yaml": "gone", "tree/teams/up": "..",
	} {
		must(t, os.Symlink(target, root+link))
	}
	command := func(paths string) []string {
		args := []string{"apply", "--prune", "--dry-run", "-f"}
		for path := range strings.FieldsSeq(paths) {
			args = append(args, root+path)
		}
		return args
	}
	for _, paths := range []string{
		"conf/", "conf/a.yaml conf/b.JSON", "conf/*.yaml conf", "mounted", "mounted/*", "tree tree/teams/b", "tree/a[1].yaml tree/*/b/*.yaml",
	} {
		if got := a.Run("", command(paths)...); got.Stdout != "create queue a\ncreate queue b\n" {
			t.Errorf("%s:\n%s%s", paths, got.Stdout, got.Stderr)
		}
	}
	for paths, problem := range map[string]string{
		"conf empty": "has no .yaml", "conf empty/*": "no file matches", "tree/**/*.yaml": "give each level",
		"broken": "b.yaml", "cut": "b.yaml:1: the file is empty", "tree": "b.yaml is in a subfolder",
	} {
		a.Refused(harness.ExitUsage, problem, command(paths)...)
	}
	a.Refused(harness.ExitUsage, "give it with -f", "apply", root+"conf")
	a.says(a.Run("", "apply", "-f", root+"tree"), []string{"b.yaml is in a subfolder"})
}
