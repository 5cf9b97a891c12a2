package logstore

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
)

const firstSegment = "00000000000000000001-0000000000000000.wal"

type image = map[string][]byte

var marked = &Member{HadLog: true, HadMarker: true}

// startWith opens a log with these files, uses it, and returns its files and warnings. Without a
// member, the log ignores the marker, as older releases do.
func startWith(t *testing.T, kind Kind, files image, m *Member, use func(Store)) (image, string, error) {
	t.Helper()
	dir := memoryDir(t)
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(dir, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	var warnings strings.Builder
	s, err := Open(dir, kind, Options{
		Member: m, SegmentBytes: 8 << 10, Fatal: func(err error) { t.Error(err) },
		Logger: hclog.New(&hclog.LoggerOptions{Output: &warnings, Level: hclog.Warn}),
	})
	if err == nil {
		use(s)
		closeStore(t, s)
	}
	return readFiles(t, dir), warnings.String(), err
}

func mustStart(t *testing.T, kind Kind, files image, m *Member, use func(Store)) image {
	t.Helper()
	files, _, err := startWith(t, kind, files, m, use)
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func appending(t *testing.T, from, to uint64) func(Store) {
	return func(s Store) { appendEntries(t, s, from, to) }
}

func without(files image, names ...string) image {
	files = maps.Clone(files)
	for _, name := range names {
		delete(files, name)
	}
	return files
}

func endOfBatches(files image) int {
	found, _ := readBatches(files[firstSegment])
	return found.end
}

func TestLogThatForgotWritesIsRejected(t *testing.T) {
	kinds(t, func(t *testing.T, kind Kind) {
		older := mustStart(t, kind, nil, &Member{}, appending(t, 1, 3))
		files := mustStart(t, kind, older, marked, appending(t, 4, 6))
		voted := mustStart(t, kind, files, marked, func(s Store) { setTerm(t, s, 2) })
		votes := map[Kind]string{Bolt: boltFile, WAL: walMetaFile}[kind]
		cases := map[string]image{
			"no file":         {},
			"only the marker": {markerFile: files[markerFile]},
			"a lost vote":     with(voted, votes, newestMeta(bytes.Clone(voted[votes]))),
			"an older copy":   with(older, markerFile, files[markerFile]),
		}
		for name, b := range without(files, markerFile) {
			for how, damaged := range map[string]image{
				"missing": without(files, name), "empty": with(files, name, nil), "cut": with(files, name, b[:len(b)/4]),
			} {
				what := name + " is " + how
				cases[what] = damaged
				cases[what+", and the marker is missing"] = without(damaged, markerFile)
				cases[what+", and the marker is empty"] = with(damaged, markerFile, nil)
				cases[what+" after a power failure"] = with(damaged, markerFile, older[markerFile])
			}
		}
		if b := files[firstSegment]; kind == WAL {
			for _, at := range []int{0, 1, endOfBatches(older), endOfBatches(older) + 101, endOfBatches(files) - 8} {
				cut := with(files, firstSegment, b[:at])
				cases[fmt.Sprint("cut at ", at)] = cut
				cases[fmt.Sprint("after a power failure, cut at ", at)] = with(cut, markerFile, older[markerFile])
				cases[fmt.Sprint("zeros from ", at)] = with(files, firstSegment, append(b[:at:at], make([]byte, len(b)-at)...))
			}
		}
		for name, damaged := range cases {
			for start := 1; start <= 2; start++ {
				var err error
				if damaged, _, err = startWith(t, kind, damaged, marked, func(Store) {}); !errors.Is(err, ErrDamaged) {
					t.Errorf("%s, start %d: %v", name, start, err)
				}
			}
		}
	})
}

func TestMarkerAcceptsTornWrites(t *testing.T) {
	kinds(t, func(t *testing.T, kind Kind) {
		for _, entries := range []uint64{0, 3} {
			before := mustStart(t, kind, nil, &Member{}, appending(t, 1, entries))
			var opened image
			after := mustStart(t, kind, before, marked, func(s Store) {
				opened = readFiles(t, filepath.Dir(s.(*guard).o.marker.file.Name()))
				appendEntries(t, s, entries+1, entries+1)
			})
			crashes := []image{without(after, markerFile), with(after, markerFile, before[markerFile])}
			b, at := after[firstSegment], endOfBatches(before)+100
			switch {
			case kind == Bolt:
				for _, content := range torn(rand.New(rand.NewPCG(1, 2)), opened[boltFile], after[boltFile], 4) {
					crashes = append(crashes, with(opened, boltFile, content))
				}
			case entries == 0: // the name and size of the segment were never synced
				crashes = append(crashes, without(before, firstSegment), with(before, firstSegment, nil), with(before, firstSegment, b[:at]))
			default:
				crashes = append(crashes, with(opened, firstSegment, append(b[:at:at], make([]byte, len(b)-at)...)))
			}
			for _, files := range crashes {
				for start := range uint64(2) {
					files = mustStart(t, kind, files, marked, func(s Store) {
						last, err := s.LastIndex()
						if err != nil || last < entries+start {
							t.Fatalf("%d of %d entries are left, %v", last, entries+start, err)
						}
						appendEntries(t, s, last+1, last+1)
					})
				}
			}
		}
	})
}

// A new leader shortens the log, also while the node runs a release that leaves the marker as it is.
func TestMarkerAcceptsDeletedEntries(t *testing.T) {
	kinds(t, func(t *testing.T, kind Kind) {
		files := mustStart(t, kind, nil, &Member{}, appending(t, 1, 30))
		for _, release := range []*Member{nil, marked} {
			for _, from := range []uint64{1, 5, 30} {
				shorter := mustStart(t, kind, files, release, func(s Store) {
					if err := s.DeleteRange(from, 30); err != nil {
						t.Fatal(err)
					}
				})
				longer := mustStart(t, kind, shorter, marked, appending(t, from, from))
				mustStart(t, kind, longer, marked, func(Store) {})
			}
		}
	})
}

func TestShortLogOfAnOlderRelease(t *testing.T) {
	files, upgraded := mustStart(t, WAL, nil, nil, appending(t, 1, 3)), &Member{HadLog: true}
	b, end := files[firstSegment], endOfBatches(files)
	for _, short := range []image{without(files, firstSegment), with(files, firstSegment, nil), with(files, firstSegment, b[:end])} {
		next, warnings, err := startWith(t, WAL, short, upgraded, appending(t, 4, 4))
		if err != nil || !strings.Contains(warnings, firstSegment) {
			t.Fatalf("error %v, warnings %q", err, warnings)
		}
		mustStart(t, WAL, next, marked, appending(t, 5, 5))
	}
	for _, cut := range []image{{}, with(files, firstSegment, b[:end-20])} {
		if _, _, err := startWith(t, WAL, cut, upgraded, func(Store) {}); !errors.Is(err, ErrDamaged) {
			t.Errorf("a cut log with %d files: %v", len(cut), err)
		}
	}
}

func TestLostMarkerIsReported(t *testing.T) {
	kinds(t, func(t *testing.T, kind Kind) {
		files := mustStart(t, kind, nil, &Member{}, appending(t, 1, 3))
		for _, damaged := range []image{without(files, markerFile), with(files, markerFile, nil)} {
			_, warnings, err := startWith(t, kind, damaged, marked, func(Store) {})
			if err != nil || !strings.Contains(warnings, "marker of the log is missing") {
				t.Errorf("the warnings are %q, and the error is %v", warnings, err)
			}
		}
	})
}
