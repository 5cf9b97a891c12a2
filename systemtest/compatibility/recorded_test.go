//go:build system

package compatibility

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

var record = flag.Bool("record", false, "create the missing files in testdata/recorded")

// recording returns the contents of a recorded file of a release. Only -record calls ask, which
// can use the history, and only if the file is missing: a recording never changes.
func recording(t *testing.T, commit, name string, ask func() []byte) []byte {
	t.Helper()
	path := filepath.Join("testdata/recorded", release.Versions[commit], name+".gz")
	if *record {
		harness.Shared(t, path, func(string) { writeIfMissing(t, path, ask) })
	}
	file, err := os.Open(path)
	if err != nil {
		t.Fatalf("%v: after you add a release, run this test once with -record", err)
	}
	defer file.Close()
	return get(io.ReadAll(get(gzip.NewReader(file))(t)))(t)
}

func writeIfMissing(t *testing.T, path string, ask func() []byte) {
	if _, err := os.Stat(path); err == nil {
		return
	}
	var packed bytes.Buffer
	writer := get(gzip.NewWriterLevel(&packed, gzip.BestCompression))(t)
	get(writer.Write(ask()))(t)
	must(t, writer.Close())
	if t.Failed() {
		t.FailNow()
	}
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, packed.Bytes(), 0o644))
}

// recorded is recording for a value of the latest release that is stored as JSON.
func recorded[T any](t *testing.T, name string, ask func() T) (value T) {
	t.Helper()
	encode := func() []byte { return get(json.MarshalIndent(ask(), "", " "))(t) }
	must(t, json.Unmarshal(recording(t, release.Latest, name+".json", encode), &value))
	return value
}

// recordedFile returns the text that a file of the repository had in the latest release.
func recordedFile(t *testing.T, path string) string {
	t.Helper()
	return string(recording(t, release.Latest, filepath.Base(path), func() []byte {
		return []byte(readFile(t, releasedSource(t), path))
	}))
}
