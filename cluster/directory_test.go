package cluster

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// contentOfFiles returns the content of all files below dir by their paths.
func contentOfFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		files[path] = string(b)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func withNodeFile(content string) func(dir string) error {
	return func(dir string) error { return os.WriteFile(filepath.Join(dir, directoryFile), []byte(content), 0o600) }
}

func withGarbageIn(pattern string) func(dir string) error {
	return func(dir string) error {
		paths, err := filepath.Glob(filepath.Join(dir, pattern))
		if len(paths) == 0 {
			return errors.Join(err, errors.New("no file matches "+pattern))
		}
		for _, path := range paths {
			err = errors.Join(err, os.WriteFile(path, []byte(strings.Repeat("garbage ", 4096)), 0o600))
		}
		return err
	}
}

// withLaterState replaces the state by one of a later version.
func withLaterState(schema, level uint32) func(dir string) error {
	return func(dir string) error {
		if err := os.RemoveAll(filepath.Join(dir, stateDir)); err != nil {
			return err
		}
		s, err := store.Open(filepath.Join(dir, stateDir), store.Options{Schema: schema, Fatal: func(error) {}})
		if err != nil {
			return err
		}
		record, err := proto.Marshal(&fsmpb.Cluster{Id: "later", Level: level})
		b := s.NewBatch()
		b.Set(store.ClusterKey(), record)
		b.Commit(store.Position{Index: 1, Term: 1})
		return errors.Join(err, s.Close())
	}
}

func TestRejectedDirectoryStaysUntouched(t *testing.T) {
	t.Parallel()
	c := newTestCluster(t, "bolt", 1, nil)
	c.stop(0)
	const damaged = "because that starts an empty cluster"
	for name, test := range map[string]struct {
		change func(dir string) error
		want   string
	}{
		"0.1": {
			withNodeFile(`{"format":1,"id":"n0-0123456789","name":"n0","incarnation":"0123456789","cluster_id":"ab","log_store":"bolt"}`),
			"scripts/migrate/run.sh DIR",
		},
		"killed migration":  {withNodeFile(`{"migration":"unfinished"}`), "scripts/migrate/run.sh DIR"},
		"later format":      {withNodeFile(`{"format":2,"key":{"curve":"other"}}`), "run the version that wrote it"},
		"later schema":      {withLaterState(99, 1), "start the version that wrote it"},
		"later level":       {withLaterState(4, fsm.MaxLevel+1), "install version"},
		"cut node.json":     {withNodeFile(`{"format":1,"id`), damaged},
		"empty node.json":   {withNodeFile(`{}`), damaged},
		"missing node.json": {func(dir string) error { return os.Remove(filepath.Join(dir, directoryFile)) }, damaged},
		"damaged manifest":  {withGarbageIn("state/g-*/MANIFEST-*"), damaged},
		"damaged tables":    {withGarbageIn("state/g-*/*.sst"), damaged},
		"damaged log":       {withGarbageIn("log/*.db"), damaged},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			if err := errors.Join(os.CopyFS(dir, os.DirFS(c.nodes[0].dir)), test.change(dir)); err != nil {
				t.Fatal(err)
			}
			before := contentOfFiles(t, dir)
			n := New(Config{
				DataDir: dir, NodeName: "n0", LogStore: "bolt", ClusterAddr: "127.0.0.1:0", Logger: hclog.NewNullLogger(),
				Exit: func(int, string) {}, Restart: func(string) {},
			})
			_, err := n.Open()
			if err == nil {
				err = n.Start()
			}
			if err = errors.Join(err, n.Close()); err == nil {
				t.Fatal("the node started")
			}
			says := strings.ReplaceAll(err.Error(), dir, "DIR")
			if !strings.Contains(says, test.want) {
				t.Errorf("the error lacks %q: %s", test.want, says)
			}
			if test.want != damaged && (strings.Contains(says, "damaged") || strings.Contains(says, "empty directory")) {
				t.Errorf("the error gives up intact data: %s", says)
			}
			if !maps.Equal(before, contentOfFiles(t, dir)) {
				t.Error("the directory has changed")
			}
		})
	}
}
