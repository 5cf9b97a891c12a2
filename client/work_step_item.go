package client

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"encoding/json/jsontext"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// maxColumns limits the size of a call's StepEntry.Meta.
const maxColumns = 32

// adviceForItems is the remedy for a call whose items change between runs.
const adviceForItems = "Results are matched by position, so save the list in a step"

// hashItems returns what a node stores as StepEntry.Hashes.
func hashItems(items []Message) []string {
	hashes := make([]string, len(items))
	for i, item := range items {
		hashes[i] = shortHash(item.Body)
	}
	return hashes
}

func shortHash(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// itemsMeta returns the StepEntry.Meta of the call of a list, with which a replay recognizes its items.
func itemsMeta(items []Message) string {
	text, _ := json.Marshal(callMeta{columnsOf(items)}) // strings cannot fail
	return string(text)
}

type callMeta struct {
	Columns []string `json:"columns"`
}

// columnsOf returns a digest for each field that has a different value in each item, such as an ID.
// While such a field stays the same, the others can change, as a timestamp does.
func columnsOf(items []Message) []string {
	columns := map[jsontext.Pointer][]string{}
	for i, item := range items {
		d := jsontext.NewDecoder(strings.NewReader(item.Body))
		for token, err := d.ReadToken(); err == nil; token, err = d.ReadToken() {
			container, position := d.StackIndex(d.StackDepth())
			isName := container == '{' && position%2 == 1
			if kind := token.Kind(); !isName && (kind == '"' || kind == '0') {
				if path := d.StackPointer(); len(columns[path]) == i {
					columns[path] = append(columns[path], token.String())
				}
			}
		}
	}
	digests := []string{}
	for _, path := range slices.Sorted(maps.Keys(columns)) {
		values := columns[path]
		if len(digests) < maxColumns && len(slices.Compact(slices.Sorted(slices.Values(values)))) == len(items) {
			digests = append(digests, shortHash(fmt.Sprintf("%q%q", path, values)))
		}
	}
	return digests
}

// matchItems compares the items of a call with its entry. If they are the same in any order, it
// returns the saved position of each. Otherwise it returns nil, and results go by position. The
// caller holds the mutex.
func (f *flow) matchItems(call *StepEntry, items []Message) ([]int, error) {
	hashes := hashItems(items)
	if positions := savedPositions(call.Hashes, hashes); positions != nil {
		return positions, nil
	}
	if i := shiftedItem(call.Hashes, hashes); i >= 0 {
		return nil, f.end(invalidStep("the items of call %q have changed since an earlier run, "+
			"and item %d had another position. "+adviceForItems, call.Name, i))
	}
	isForOtherItem := func(child *StepEntry) bool {
		hasResult := child.Value != "" && child.Value != "null"
		return hasResult && (len(hashes) != len(call.Hashes) || hashes[*child.Index] != call.Hashes[*child.Index])
	}
	var saved callMeta
	if len(items) == 0 || json.Unmarshal([]byte(call.Meta), &saved) != nil || !slices.ContainsFunc(f.children[call.Name], isForOtherItem) {
		return nil, nil
	}
	if slices.ContainsFunc(columnsOf(items), func(digest string) bool { return slices.Contains(saved.Columns, digest) }) {
		return nil, nil
	}
	return nil, f.end(invalidStep("call %q has other items than in an earlier run. "+adviceForItems, call.Name))
}

// savedPositions returns where each hash is in saved, or nil if the lists differ in more than
// their order. Equal hashes keep their order.
func savedPositions(saved, hashes []string) []int {
	if len(saved) != len(hashes) {
		return nil
	}
	unused := make(map[string][]int, len(saved))
	for i, hash := range saved {
		unused[hash] = append(unused[hash], i)
	}
	positions := make([]int, len(hashes))
	for i, hash := range hashes {
		left := unused[hash]
		if len(left) == 0 {
			return nil
		}
		positions[i], unused[hash] = left[0], left[1:]
	}
	return positions
}

// shiftedItem returns the first known item that would get the result of another one, or whose
// result another one would get. It returns -1 if there is none.
func shiftedItem(saved, hashes []string) int {
	for i, hash := range hashes {
		if i < len(saved) && saved[i] == hash {
			continue
		}
		for before := range saved {
			if saved[before] == hash && (i < len(saved) || hashes[before] != hash) {
				return i
			}
		}
	}
	return -1
}
