package manifest

import (
	"context"
	"encoding/json" // v1: plans compare and print this text, with its sorted map keys
	"fmt"
	"iter"
	"reflect"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
	"github.com/fastqueue/fastqueue/httpd/plan"
)

// kinds are the sections of a file. Apply creates and changes them in this order, and deletes in the opposite one.
var kinds []*kind

var quotas, queues, schedules, users, apiKeys, issuers *kind

// The functions of the kinds use these variables, so Go cannot initialize them where they are declared.
func init() {
	queues, schedules, users, apiKeys, issuers = queueKind(), scheduleKind(), userKind(), apiKeyKind(), issuerKind()
	quotas = quotaKind() // first, because new queues may need a higher limit
	kinds = []*kind{quotas, queues, schedules, users, apiKeys, issuers}
}

// kind is a section of a file.
type kind struct {
	section, noun string
	fields        []field // the first one is the name
	adminOnly     bool
	omitEmpty     bool // Export leaves out an empty section
	parallel      int  // requests at the same time

	// list returns what the cluster has, with the names of the API.
	list func(context.Context, *client.Client) ([]object, error)
	// check checks an entry by itself. Its error is a sentence that can begin with the name of a field.
	check func(*entry) error
	// plan adds the steps for an entry, or reports a problem. The steps of queues and schedules come from planDeclared.
	plan func(*planner, *entry)
	// prune adds the step for something that the file does not have, unless it must stay.
	prune func(*planner, object)
	// export adapts what list has returned to a file. It returns nil to leave it out.
	export func(*exporter, object) object
}

func (k *kind) nameOf(o object) string { return o.text(k.fields[0].name) }

// form is the type of a field.
type form int

const (
	text form = iota
	number
	seconds
	size
	sizeLimit // a size, or 0 for no limit
	toggle
	rightList  // a list of texts, whose order does not matter
	words      // the same for texts that are no rights
	labels     // texts by name
	attributes // texts or nested values by name
	nested     // has fields
	nestedList // a list of nested values
)

// field is a name in an entry.
type field struct {
	name, help string
	form       form
	required   bool
	ownRule    bool // the kind decides what a difference means
	free       bool // the text can be anything, also an API key
	min, max   int64
	initial    any     // what a missing field means; nil: the cluster leaves it out, too
	fields     []field // of nested values

	initialIn func(object) any // replaces initial if that depends on other fields
}

// object is JSON of the API: strings, int64, bool, []string, objects and []object by name.
type object map[string]any

func (o object) text(name string) string  { v, _ := o[name].(string); return v }
func (o object) number(name string) int64 { v, _ := o[name].(int64); return v }
func (o object) on(name string) bool      { v, _ := o[name].(bool); return v }
func (o object) list(name string) []string {
	v, _ := o[name].([]string)
	return append([]string{}, v...) // the API tells an empty list from none
}
func (o object) inner(name string) object    { v, _ := o[name].(object); return v }
func (o object) inners(name string) []object { v, _ := o[name].([]object); return v }

// only returns some fields.
func (o object) only(names ...string) object {
	some := object{}
	for _, name := range names {
		if v, ok := o[name]; ok {
			some[name] = v
		}
	}
	return some
}

func (o object) json() []byte {
	b, _ := json.Marshal(o) // all its types have JSON
	return b
}

// copyTo copies the fields to a type of package client.
func (o object) copyTo(target any) error { return json.Unmarshal(o.json(), target) }

// objects converts a list of package client.
func objects[T any](items iter.Seq2[T, error]) (all []object, _ error) {
	for item, err := range items {
		if err != nil {
			return nil, err
		}
		b, err := json.Marshal(item)
		var fields map[string]any
		if err == nil {
			err = json.Unmarshal(b, &fields)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, fromJSON(fields).(object))
	}
	return all, nil
}

// objectsOf is objects for a slice.
func objectsOf[T any](all []T) ([]object, error) {
	return objects(func(yield func(T, error) bool) {
		for _, item := range all {
			if !yield(item, nil) {
				return
			}
		}
	})
}

func fromJSON(v any) any {
	switch v := v.(type) {
	case float64:
		return int64(v)
	case []any:
		list, inners := []string{}, []object(nil)
		for _, element := range v {
			if o, ok := fromJSON(element).(object); ok {
				inners = append(inners, o)
			} else {
				list = append(list, fmt.Sprint(element))
			}
		}
		if inners != nil {
			return inners
		}
		return list
	case map[string]any:
		o := object{}
		for name, value := range v {
			if value != nil {
				o[name] = fromJSON(value)
			}
		}
		return o
	}
	return v
}

// of returns the value of the field, or its default.
func (f field) of(o object) any {
	if v, ok := o[f.name]; ok {
		return v
	}
	if f.initialIn != nil {
		return f.initialIn(o)
	}
	return f.initial
}

// isInitial reports whether an object means the same without the field.
func (f field) isInitial(o object) bool {
	if f.initialIn != nil {
		return f.of(o) == f.initialIn(o)
	}
	return f.same(o, nil)
}

// same reports whether a field means the same in two objects.
func (f field) same(a, b object) bool {
	switch f.form {
	case rightList, words:
		sorted := func(o object) []string { return slices.Compact(slices.Sorted(slices.Values(o.list(f.name)))) }
		return slices.Equal(sorted(a), sorted(b))
	case nested:
		return f.sameInner(a.inner(f.name), b.inner(f.name))
	case nestedList:
		return slices.EqualFunc(a.inners(f.name), b.inners(f.name), f.sameInner)
	}
	return reflect.DeepEqual(f.of(a), f.of(b))
}

// sameInner reports whether two nested values of the field mean the same.
func (f field) sameInner(a, b object) bool {
	return !slices.ContainsFunc(f.fields, func(inner field) bool { return !inner.same(a, b) })
}

// shown returns the value for a line of output.
func (f field) shown(o object) string {
	v := f.of(o)
	if f.form == seconds {
		return fmt.Sprint(plan.InUnits(v.(int64)))
	}
	if f.form == sizeLimit {
		return exactSize(v.(int64))
	}
	b, _ := json.Marshal(v)
	return strings.ReplaceAll(string(b), `","`, `", "`)
}

// differences returns the wanted values of the fields that differ, and a line for each.
func differences(fields []field, have, want object) (changes object, lines []string) {
	changes = object{}
	for _, f := range fields {
		if f.ownRule || f.same(have, want) {
			continue
		}
		changes[f.name] = f.of(want)
		switch {
		case f.form == nested || f.free: // messages and certificates can be long or private
			lines = append(lines, f.name+" changes")
		case f.form == nestedList:
			lines = append(lines, f.listDifferences(have.inners(f.name), want.inners(f.name))...)
		default:
			lines = append(lines, fmt.Sprintf("%s: %s -> %s", f.name, f.shown(have), f.shown(want)))
		}
	}
	return changes, lines
}

// listDifferences returns a line for each value that only one of two different lists has.
func (f field) listDifferences(have, want []object) (lines []string) {
	missing := func(action string, these, others []object) {
		for _, o := range these {
			if !slices.ContainsFunc(others, func(other object) bool { return f.sameInner(o, other) }) {
				lines = append(lines, fmt.Sprintf("%s: %s %s", f.name, action, f.shown(object{f.name: o})))
			}
		}
	}
	missing("remove", have, want)
	missing("add", want, have)
	if lines == nil {
		return []string{f.name + ": the order changes"}
	}
	return lines
}

// exactSize returns bytes in the unit that gives the shortest whole number, such as 5GiB or 5GB.
func exactSize(n int64) string {
	if n == 0 {
		return "0"
	}
	shortest := cli.DataSize(n).String()
	for _, unit := range []string{"KB", "MB", "GB", "TB"} {
		if n%1000 != 0 {
			break
		}
		n /= 1000
		if decimal := fmt.Sprint(n, unit); len(decimal) < len(shortest) {
			shortest = decimal
		}
	}
	return shortest
}
