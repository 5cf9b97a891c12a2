package logstore

import (
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// flips flips single bits in the files of a log, at positions from next. The log must be correct or
// fail to open. Only the last write may be missing, because damage there looks like a write that a
// crash interrupted.
func flips(t *testing.T, kind Kind, next func(name string, content []byte) (bit int, ok bool)) {
	files, models := short(t, kind, 3, 1, 7, 5, 4, 2)
	whole, cut := models[len(models)-1], models[len(models)-2]
	outcomes := map[string]int{}
	last := files[len(files)-1]
	for _, name := range slices.Sorted(maps.Keys(last)) {
		content := slices.Clone(last[name])
		for {
			at, ok := next(name, content)
			if !ok {
				break
			}
			bit := byte(1) << (at % 8)
			content[at/8] ^= bit
			got, err := reconciled(t, kind, with(last, name, content), whole.entries[9].Index)
			content[at/8] ^= bit
			switch {
			case err == nil && got == whole.String():
				outcomes["unharmed"]++
			case err == nil && got == cut.String():
				outcomes["without the last write"]++
			case err == nil && kind == WAL && suffix(whole.String(), got):
				outcomes["without some of the oldest entries"]++
			case err == nil:
				t.Errorf("%s, bit %d of byte %d: the log holds\n%s and held\n%s", name, at%8, at/8, got, whole)
			case errors.Is(err, ErrDamaged) || strings.Contains(err.Error(), "do not match"):
				outcomes["refused"]++
			default:
				t.Errorf("%s, bit %d of byte %d: %v", name, at%8, at/8, err)
			}
		}
	}
	t.Logf("%v", outcomes)
	if outcomes["refused"] == 0 || outcomes["unharmed"] == 0 {
		t.Error("the test has lost its point")
	}
}

// suffix reports whether a log holds the end of another, from entry 11 or earlier. The state
// already contains the entries before that.
func suffix(whole, got string) bool {
	_, entries, _ := strings.Cut(got, ")")
	return strings.HasSuffix(whole, entries) && strings.Contains(entries, " 11 ")
}

// reconciled opens files like a start with a state at the given entry.
func reconciled(t *testing.T, kind Kind, files map[string][]byte, applied uint64) (string, error) {
	t.Helper()
	dir := filepath.Join(memoryDir(t), "log")
	err := os.Mkdir(dir, 0o700)
	for name, content := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	}
	if err != nil {
		t.Fatal(err)
	}
	defer os.RemoveAll(filepath.Dir(dir)) // there are thousands
	var fatal error
	s, err := Open(dir, kind, Options{SegmentBytes: crashSegment, Fatal: func(err error) { fatal = err }})
	if err != nil {
		return "", err
	}
	err = Reconcile(s, Applied{Index: applied, Term: 3})
	if err := errors.Join(err, s.Close()); err != nil {
		return "", errors.Join(err, fatal)
	}
	return held(dir, kind, false)
}
