package console

import (
	"cmp"
	"net/http"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// A form that changes something can stay open for long, while others change the same thing. So it carries the values that it first
// showed, in hidden fields whose names begin with "was.". It sends only the fields that its user has changed, and refuses once if one
// of those has also changed in the cluster. Its request carries the version that this comparison has read.

const wasPrefix = "was."

// with returns a copy of a field with a value.
func (f field) with(value string) field {
	f.Value = value
	return f
}

// edit compares the fields of one form with the cluster.
type edit struct {
	action     *action
	hasChanges bool
	conflicts  []string // sentences
}

// ask adds a field whose Value is the stored one. It returns the value to save, and whether the user has changed it.
func (e *edit) ask(f field) (value string, isChanged bool) {
	a, stored := e.action, f.Value
	if !a.in.Has(wasPrefix+f.Name) && !a.in.Has("confirmed") { // the dialog opens, and the page with its button can be old
		a.in.Del(f.Name)
	}
	was := e.firstShown(f.Name, stored)
	if value = a.ask(f); value == was {
		return stored, false
	}
	e.hasChanges = true
	if value != stored {
		e.expect(f.Name, f.Label, stored)
	}
	return value, true
}

// firstShown returns the value that was stored when the form opened.
func (e *edit) firstShown(name, stored string) string {
	if in := e.action.in; !in.Has(wasPrefix + name) {
		in.Set(wasPrefix+name, stored)
	}
	return e.action.text(wasPrefix + name)
}

// expect notes a conflict if a stored value has changed since the form opened. The user can then save again to replace it.
func (e *edit) expect(name, label, stored string) {
	was := e.firstShown(name, stored)
	if a := e.action; was != stored && a.in.Has("confirmed") {
		e.conflicts = append(e.conflicts, "“"+label+"” has changed from "+quotedValue(was)+" to "+quotedValue(stored)+" since you opened this form.")
		a.in.Set(wasPrefix+name, stored)
	}
}

func quotedValue(value string) string { return "“" + clip(300, cmp.Or(value, "none")) + "”" }

// problem returns why the form cannot be saved, or nil.
func (e *edit) problem() error {
	if !e.hasChanges {
		return invalid("You have not changed anything.")
	}
	if len(e.conflicts) == 0 {
		return nil
	}
	text := strings.Join(e.conflicts, " ")
	if e.action.Attempt() == "" { // otherwise the change can be that of the lost request
		text += " Nothing was saved."
	}
	return &errcode.Error{Code: errcode.SettingsChanged, Detail: text + " Check your entry, and save again if it should replace that change."}
}

// updates adds a PATCH that applies only to the version from which its body was made.
func (a *action) updates(path, version string, body object, command ...string) {
	a.calls = append(a.calls, call{method: http.MethodPatch, path: path, body: body, command: command, ifVersion: version})
}
