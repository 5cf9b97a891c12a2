package query

import (
	"regexp"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// FailuresMatch reports whether the failures of a message match the condition Error of a filter.
//
// Peeks and retries also find the exception that wraps the real error, and the error of a failed step
// or child. A filter that discards messages does not, so that an upgrade never makes a clean-up
// script delete more.
func FailuresMatch(failures []*fsmpb.Failure, text string, discards bool) bool {
	if text == "" || len(failures) == 0 {
		return text == ""
	}
	reason := failures[len(failures)-1].Error
	if discards {
		return errorMatches(reason, text)
	}
	return innerErrorMatches(reason, text) || strings.HasPrefix(outermostError(reason), text)
}

// stepFailure matches what the libraries put before the error of a step or a child, such as
// `StepFailed: step "charge" has failed: `.
var stepFailure = regexp.MustCompile(`^(?:\w+: ){0,2}(?:[Ss]tep|[Cc]hild \d+ of call) ".*?" has failed: `)

// innerErrorMatches is errorMatches for a reason, and for each error that it has from a step or a child.
func innerErrorMatches(reason, text string) bool {
	for !errorMatches(reason, text) {
		prefix := stepFailure.FindString(reason)
		if prefix == "" {
			return false
		}
		reason = reason[len(prefix):]
	}
	return true
}

// namedException matches the class and the short name in "OSError: bank_timeout: no response".
var namedException = regexp.MustCompile(`^((?:\w+\.)*[A-Z]\w*: )([a-z][a-z0-9_]*)(?::|\n|$)`)

// errorMatches reports whether an error begins with a text. Libraries put the class of an exception first, so a text
// with the whole short name also matches after that. Only queries use it, so it needs no level.
func errorMatches(reason, text string) bool {
	if strings.HasPrefix(reason, text) {
		return true
	}
	found := namedException.FindStringSubmatch(reason)
	return found != nil && len(text) >= len(found[2]) && strings.HasPrefix(reason[len(found[1]):], text)
}

// outermostError returns the rest of a reason from the exception that the handler has raised, or ""
// if that exception wraps no other. Python lists wrappers from the inside out, after "raised as".
// TypeScript names a group of errors after its members.
func outermostError(reason string) string {
	const wrapper, group = "\nraised as ", "\nin "
	if i := strings.LastIndex(reason, wrapper); i >= 0 {
		return reason[i+len(wrapper):]
	}
	i := max(strings.LastIndex(reason, group+"AggregateError"), strings.LastIndex(reason, group+"SuppressedError"))
	if i >= 0 {
		return reason[i+len(group):]
	}
	return ""
}
