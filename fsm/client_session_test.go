package fsm

import (
	"bytes"
	"math"
	"reflect"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func someResults() []clientResult {
	return []clientResult{
		{number: 7, message: 1 << 40, line: math.MaxUint64},
		{number: 8, rare: encode(failedWith(errcode.QueueFull))},
		{number: 7 + limits.MaxOpenNumbers - 1, message: 3},
	}
}

// FuzzClientResults reads any bytes as the results of a session. If they are accepted, each result must be found by its number,
// and be the same after it was written again.
func FuzzClientResults(f *testing.F) {
	whole := appendResults(nil, 7, someResults())
	for i := range len(whole) + 1 {
		f.Add(whole[:i], uint64(7))
	}
	f.Add(whole, uint64(math.MaxUint64))
	f.Add(make([]byte, 8), uint64(1))
	f.Fuzz(func(t *testing.T, b []byte, floor uint64) {
		results, ok := readResults(b, floor)
		if !ok {
			return
		}
		c := &client{results: results}
		for i, r := range results {
			if at, found := c.position(r.number); !found || at != i || r.number < floor {
				t.Fatalf("result %d of %v from %d on is found at %d: %v", i, results, floor, at, found)
			}
		}
		if again, ok := readResults(appendResults(nil, floor, results), floor); !ok || !reflect.DeepEqual(again, results) {
			t.Errorf("%v is written and read as %v", results, again)
		}
	})
}

func TestOpenRejectsDamagedClientSessions(t *testing.T) {
	record := func(id uint64, results []byte) []byte {
		return encode(&fsmpb.ClientSession{Id: id, Caller: 1, Name: "s", Floor: 7, Results: results})
	}
	whole := appendResults(nil, 7, someResults())
	for name, value := range map[string][]byte{
		"":                 record(5, whole),
		"no record":        []byte("damaged"),
		"empty":            {},
		"another ID":       record(6, whole),
		"cut":              record(5, whole[:len(whole)-1]),
		"endless number":   record(5, bytes.Repeat([]byte{0xff}, 11)),
		"a number twice":   record(5, appendResults(nil, 7, []clientResult{{number: 8}, {number: 8}})),
		"wrong order":      record(5, appendResults(nil, 7, []clientResult{{number: 9}, {number: 8}})),
		"below the floor":  record(5, appendResults(nil, 7, []clientResult{{number: 6}})),
		"a damaged result": record(5, appendResults(nil, 7, []clientResult{{number: 7, rare: []byte{0xff}}})),
	} {
		fs := vfs.NewMem()
		f := openTestFSM(t, fs, 0)
		b := f.store.NewBatch()
		b.Set(store.ClientKey(5), value)
		b.Commit(store.Position{Index: 1, Term: 1})
		if err := f.Close(); err != nil {
			t.Fatal(err)
		}
		f, err := Open("state", Options{FS: fs, Fatal: func(err error) { t.Errorf("fatal: %v", err) }})
		if err == nil {
			if name != "" || !reflect.DeepEqual(f.state.clients.byID[5].results, someResults()) {
				t.Errorf("%s: the state opens with %v", name, f.state.clients.byID)
			}
			f.Close()
		} else if name == "" || !strings.Contains(err.Error(), "session of a client") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
