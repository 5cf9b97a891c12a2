package client

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
)

// adviceForItems is the remedy for a call whose items change between runs.
const adviceForItems = "Results are matched by position, so save the list in a step"

// hashItems returns what a node stores as StepEntry.Hashes.
func hashItems(items []Message) []string {
	hashes := make([]string, len(items))
	for i, item := range items {
		sum := sha256.Sum256([]byte(item.Body))
		hashes[i] = hex.EncodeToString(sum[:8])
	}
	return hashes
}

// matchItems compares the items of a call with its entry. If they are the same in any order, it
// returns the saved position of each. Otherwise it returns nil, and results go by position. The
// caller holds the mutex.
func (f *flow) matchItems(call *StepEntry, items []Message) ([]int, error) {
	if len(call.Hashes) > 0 {
		hashes := hashItems(items)
		if positions := savedPositions(call.Hashes, hashes); positions != nil {
			// A correct program can get this warning, so it comes once for a queue, whatever its
			// calls are named.
			if !slices.IsSorted(positions) {
				return positions, f.warn("call_order", "", "call %q has its items in another order than in an earlier run, "+
					"and its results follow the new order. A step that is named by position can then "+
					"repeat or skip an item, so sort the items", call.Name)
			}
			return positions, nil
		}
		if i := shiftedItem(call.Hashes, hashes); i >= 0 {
			return nil, f.end(invalidStep("the items of call %q have changed since an earlier run, "+
				"and item %d had another position. "+adviceForItems, call.Name, i))
		}
		isSaved := func(hash string) bool { return slices.Contains(call.Hashes, hash) }
		if len(hashes) > 1 && len(hashes) == len(call.Hashes) && !slices.ContainsFunc(hashes, isSaved) {
			// Timestamps change every item, too. So like call_order, this comes once for a queue.
			return nil, f.warn("call_items_changed", "", "none of the items of call %q is the same as in an "+
				"earlier run, but they still get the results by position. Unless only a detail such as a "+
				"timestamp differs, compute the items in a step", call.Name)
		}
	}
	if saved := max(len(call.Children), len(f.children[call.Name])); saved != len(items) {
		return nil, f.warn("call_items", call.Name, "call %q has %d items, but had %d in an earlier run. "+adviceForItems,
			call.Name, len(items), saved)
	}
	return nil, nil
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
