package console

import (
	"cmp"
	"regexp"
	"strings"
)

// reason is the error of a failed attempt.
type reason struct {
	Kind, Details string // before and after the first colon of the first line, or the second one in a namedException
	Prefix        string // what jobs with the same error have in common, for a filter
	text          string
}

var (
	// namedException matches the start of "RuntimeError: carrier_down: no route".
	namedException = regexp.MustCompile(`^(?:\w+\.)*[A-Z]\w*: [a-z][a-z0-9_]*: `)
	// plainException matches the start of "ValueError: no order 17". The class alone says too little, and
	// words with digits usually differ from job to job.
	plainException = regexp.MustCompile(`^(?:\w+\.)*[A-Z]\w*: \S+(?: [^\s\d]+)*(?: |$)`)
	errorName      = regexp.MustCompile(`^\s*[^:\r\n]*:?`)
	// startOfLine is short enough for the URL of a filter.
	startOfLine = regexp.MustCompile(`^[^\r\n]{0,200}`)
)

func reasonOf(text string) reason {
	named := strings.TrimSpace(namedException.FindString(text))
	name := cmp.Or(named, errorName.FindString(text))
	r := reason{strings.TrimSuffix(name, ":"), strings.TrimSpace(text[len(name):]), name, text}
	r.Prefix = cmp.Or(named, plainException.FindString(r.firstLine()), name)
	return r
}

// Reason returns the newest error. It is empty if no attempt has failed.
func (m *message) Reason() reason {
	if len(m.Failures) == 0 {
		return reason{}
	}
	return reasonOf(m.Failures[len(m.Failures)-1].Error)
}

func (r reason) firstLine() string { return startOfLine.FindString(r.text) }
