package client

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json" // v1: it reads the stored Meta of a call, which any worker may have written
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Call sends a child job, waits for it as in Delivery.Wait, and returns its result or a *ChildFailedError. The child is
// an ordinary job, for example of JSONJob, and the worker needs the right send for its queue. It cannot have a Key.
//
// A child without a result gives the zero value. A result whose JSON does not fit T makes the job dead, as does a
// missing queue. Each step and call of a job needs its own name.
func Call[T any](ctx context.Context, d Delivery, name, queue string, child Message) (value T, err error) {
	return CallWithin[T](ctx, d, name, queue, child, Forever)
}

// CallWithin is Call with a timeout, as in CallManyWithin.
func CallWithin[T any](ctx context.Context, d Delivery, name, queue string, child Message, timeout time.Duration) (value T, err error) {
	return onlyChild(callMany[T](ctx, d.flow(), name, queue, []Message{child}, stepOptions{timeout: timeout, isSingle: true}))
}

// CallWith is Call with options, as in CallManyWith.
func CallWith[T any](ctx context.Context, d Delivery, name, queue string, child Message, options ...StepOption) (T, error) {
	return onlyChild(CallManyWith[T](ctx, d, name, queue, []Message{child}, append(slices.Clip(options), singleCall)...))
}

func singleCall(o *stepOptions) { o.isSingle = true }

func onlyChild[T any](values []T, err error) (value T, _ error) {
	if len(values) > 0 {
		value = values[0]
	}
	if failed, ok := errors.AsType[*ChildFailedError](err); ok && IsFailure(err) {
		err = failed
	}
	return value, err
}

// CallMany is Call for up to MaxChildren messages. It waits until all children have ended, and returns their results in
// order. If some have failed, it returns the other results, too, and the error joins a *ChildFailedError for each.
//
// Every run must give the same messages, so compute them in a step. If their order differs, the results follow it. If
// the list changes otherwise, the job is dead, unless a field that identifies each item is unchanged.
func CallMany[T any](ctx context.Context, d Delivery, name, queue string, children []Message) ([]T, error) {
	return CallManyWithin[T](ctx, d, name, queue, children, Forever)
}

// CallManyWithin is CallMany with a timeout above 0, which is rounded up to whole seconds. At the
// timeout, children that run or wait are stopped (see Client.Stop), and the others are cancelled.
// The call returns when all have ended. A cancelled child has the Reason "timeout", and one that
// still succeeds has its result.
func CallManyWithin[T any](ctx context.Context, d Delivery, name, queue string, children []Message, timeout time.Duration) ([]T, error) {
	return callMany[T](ctx, d.flow(), name, queue, children, stepOptions{timeout: timeout})
}

// CallManyWith is CallMany with the options OnRollback, Commit and Timeout, which works as in
// CallManyWithin. One compensation covers all children. A call without children still commits.
func CallManyWith[T any](ctx context.Context, d Delivery, name, queue string, children []Message, options ...StepOption) ([]T, error) {
	f, o := d.flow(), readStepOptions(options)
	if o.attempts != 0 {
		return nil, f.endLocking(invalidStep("call %q cannot have Attempts: set max_attempts of queue %s", name, queue))
	}
	hasSent := func(e StepEntry) bool { return e.Kind == KindCall && e.Name == name }
	if o.commit && len(children) == 0 && !slices.ContainsFunc(f.delivered, hasSent) {
		return []T{}, d.Do(ctx, name, func(context.Context) error { return nil }, options...)
	}
	o.timeout = cmp.Or(o.timeout, Forever)
	return callMany[T](ctx, f, name, queue, children, o)
}

func callMany[T any](ctx context.Context, f *flow, name, queue string, children []Message, o stepOptions) ([]T, error) {
	ends, err := f.call(ctx, &JobWait{Kind: KindCall, Name: name, Queue: queue, Children: children}, o)
	if err != nil {
		return nil, err
	}
	values, failures := make([]T, len(ends)), []error(nil)
	for i, e := range ends {
		if e.Error != "" {
			failures = append(failures, f.childFailure(e, i))
		} else if err := f.decode(e.Value, &values[i], "a result of call", name); err != nil {
			return nil, err
		}
	}
	if failures != nil {
		f.noteRaised(name)
	}
	return values, errors.Join(failures...)
}

func (f *flow) childFailure(child *StepEntry, index int) error {
	failed := &ChildFailedError{Name: child.Name, Index: index, MessageID: child.MessageID, Reason: child.Error}
	if child.Error == resultTooLarge {
		f.mu.Lock()
		defer f.mu.Unlock()
		failed.StepsBytes = f.bytes
	}
	return failed
}

// call returns the entries of the children of a call in the order of its items, or begins to wait for them.
func (f *flow) call(ctx context.Context, w *JobWait, o stepOptions) ([]*StepEntry, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if err := f.enter(ctx, KindCall, w.Name); err != nil {
		return nil, err
	}
	f.check.reach(w.Name, o.rollbackOptions)
	if stop := f.take(KindCall, w.Name); stop != nil {
		f.stoppedChildren = f.childrenSoFar(w)
		return nil, f.stoppedBy(stop)
	}
	e, ends := f.named[w.Name], f.children[w.Name]
	isKnown := e != nil && e.Kind == KindCall
	if isKnown {
		positions, err := f.matchItems(e, w.Children)
		if err != nil {
			return nil, err
		}
		if e.Voided == nil {
			f.noteForeign(e)
			f.lastRead = 0
			return inItemOrder(ends, positions), nil
		}
	}
	switch {
	case len(w.Children) == 0 && isKnown:
		return nil, f.end(invalidStep("call %q has no items, but had some before the retry. Compute the items in a step", w.Name))
	case len(w.Children) == 0:
		return nil, nil
	case o.timeout <= 0:
		return nil, f.end(invalidStep("the timeout of call %q must be above 0, and is %s", w.Name, o.timeout))
	case len(w.Children) > MaxChildren:
		return nil, f.end(f.tooManyChildren(w.Name, len(w.Children)))
	}
	entries := 1 + len(w.Children) - len(ends)
	if isKnown {
		entries = 0 // the cluster overwrites the void ones
	}
	if w.Children = slices.Clone(w.Children); !o.isSingle {
		w.meta = itemsMeta(w.Children)
	}
	return nil, f.beginWait(ctx, ReturnOptions{Wait: w, Delay: deadlineAfter(o.timeout)}, o.rollbackOptions, entries)
}

// childrenSoFar returns an entry for each child of a stopped call. The caller holds the mutex.
func (f *flow) childrenSoFar(w *JobWait) []*StepEntry {
	call := f.named[w.Name]
	if call == nil {
		return nil
	}
	ends := slices.Clone(f.children[w.Name])
	for i, id := range call.Children { // a retry voids the failed ones
		if !slices.ContainsFunc(ends, func(e *StepEntry) bool { return *e.Index == i }) {
			ends = append(ends, &StepEntry{Name: w.Name, Index: &i, MessageID: id, Error: string(Cancelled)})
		}
	}
	return inItemOrder(ends, savedPositions(call.Hashes, hashItems(w.Children)))
}

// inItemOrder sorts the entries of children by the positions from matchItems, or else by index.
func inItemOrder(ends []*StepEntry, positions []int) []*StepEntry {
	slices.SortFunc(ends, func(a, b *StepEntry) int { return *a.Index - *b.Index })
	if len(positions) != len(ends) {
		return ends
	}
	ordered := make([]*StepEntry, len(ends))
	for i, position := range positions {
		ordered[i] = ends[position]
	}
	return ordered
}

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
