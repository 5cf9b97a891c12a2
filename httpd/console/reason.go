package console

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/query"
)

// reason is the error of a failed attempt.
type reason struct {
	Kind, Details string // before and after the first colon of the first line, or the second one in a namedException
	text          string
}

var (
	// namedException matches the start of "RuntimeError: carrier_down: no route".
	namedException = regexp.MustCompile(`^(?:\w+\.)*[A-Z]\w*: [a-z][a-z0-9_]*: `)
	errorName      = regexp.MustCompile(`^\s*[^:\r\n]*:?`)
)

func reasonOf(text string) reason {
	named := strings.TrimSpace(namedException.FindString(text))
	name := cmp.Or(named, errorName.FindString(text))
	return reason{strings.TrimSuffix(name, ":"), strings.TrimSpace(text[len(name):]), text}
}

// Reason returns the newest error. It is empty if no attempt has failed.
func (m *message) Reason() reason {
	if len(m.Failures) == 0 {
		return reason{}
	}
	return reasonOf(m.Failures[len(m.Failures)-1].Error)
}

// Pattern returns what the errors with the same cause have in common.
func (r reason) Pattern() string { return query.ErrorPattern(r.text) }
