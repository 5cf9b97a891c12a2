package manifest

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestPruneStopsAtSkippedFiles(t *testing.T) {
	const queues, brokenLink = "# team b\nqueues:\n  - name: b\n", ""
	for _, c := range []struct {
		name, content string
		stops         bool
	}{
		{"link", brokenLink, true}, {"sub/link", brokenLink, true}, {".#a.yaml", brokenLink, false},
		{"b.ymal", queues, true}, {"b.txt", "\xfe\xff\x00u\x00s\x00e\x00r\x00s\x00:", true}, {"sub/b", queues, true}, {"b.yaml.txt", "\ufeffusers: []\r\n", true},
		{"b.jsno", `{"x-a":1,"queues":[]}`, true}, {"b.jsn", "{\n  \"api_keys\" : []\n}", true},
		{"README.md", queues, false}, {"README", queues, false}, {"a.yaml~", queues, false}, {"#a.yaml#", queues, false},
		{"a.yaml.bak", queues, false}, {"notes.txt", "Our queues: a and b\n# queues:\n", false},
	} {
		dir := t.TempDir()
		path := filepath.Join(dir, c.name)
		err := errors.Join(os.Mkdir(dir+"/sub", 0o700), os.WriteFile(dir+"/a.yaml", []byte("queues: []"), 0o600))
		if c.content == brokenLink {
			err = errors.Join(err, os.Symlink("moved", path))
		} else {
			err = errors.Join(err, os.WriteFile(path, []byte(c.content), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		var command cobra.Command
		var warning strings.Builder
		command.SetErr(&warning)
		if _, err := readManifest(&command, []string{dir}, true); (err != nil) != c.stops || c.stops && !strings.Contains(err.Error(), path) {
			t.Errorf("%s with --prune: %v", c.name, err)
		}
		if _, err := readManifest(&command, []string{dir}, false); err != nil || strings.Contains(warning.String(), path) != c.stops {
			t.Errorf("%s without --prune: %v, %q", c.name, err, &warning)
		}
		if _, err := readManifest(&command, []string{dir, path}, true); c.content == queues && err != nil {
			t.Errorf("%s with its own -f: %v", c.name, err)
		}
	}
}
