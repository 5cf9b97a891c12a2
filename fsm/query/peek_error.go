package query

import (
	"crypto/sha256"
	"fmt"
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

var (
	// startOfStack matches the first line of a stack trace of Python, Java, Node.js or Go.
	startOfStack = regexp.MustCompile(`\n(?:[ \t]+(?:File "|at )|goroutine \d|Traceback \(|stack of error \d)`)
	// changingPart matches a quoted value with the word "step" or "call" before it, an email address,
	// or words with digits, such as A17, a UUID or 10.0.0.1:443.
	changingPart = regexp.MustCompile(`(?:\b(?:[Ss]tep|call) )?"(?:[^"\\]|\\.)*"|\B'[^']*'\B|[\w.+-]+@[\w.-]+|` +
		`(?:\w[\w-]*)?\d[\w-]*(?:[.:,][\w-]*\d[\w-]*)*`)
	digits = regexp.MustCompile(`\d+`)
	// errorName matches a first word that ends the message or stands before a colon, and a class before it.
	errorName = regexp.MustCompile(`^(?:[A-Za-z][\w.]*: )?[A-Za-z]\w*(?::|$)`)
)

// maxPatternBytes keeps a pattern short enough for a link and for the filter of a task.
const maxPatternBytes = 400

// ErrorMessage returns an error in one line, without its stack trace.
func ErrorMessage(reason string) string {
	if at := startOfStack.FindStringIndex(reason); at != nil {
		reason = reason[:at[0]]
	}
	return strings.Join(strings.Fields(reason), " ")
}

// ErrorPattern returns what errors with the same cause have in common: their message, with a star for
// each number, ID and quoted value. So "order 17: bank timeout" gives "order *: bank timeout". The
// names of steps, calls and exception classes stay, and so does a name at the start, such as http_503.
// A long pattern ends with a hash of the whole one.
//
// Only queries compute patterns, so a change needs no level.
func ErrorPattern(reason string) string {
	message := ErrorMessage(reason)
	name := errorName.FindString(message)
	pattern := name + changingPart.ReplaceAllStringFunc(message[len(name):], func(part string) string {
		switch {
		case part[0] == '"' || part[0] == '\'':
			return part[:1] + "*" + part[:1]
		case strings.HasSuffix(part, `"`):
			return digits.ReplaceAllString(part, "*")
		case strings.HasSuffix(part, "Error") || strings.HasSuffix(part, "Exception"):
			return part
		}
		return "*"
	})
	if len(pattern) > maxPatternBytes {
		return fmt.Sprintf("%s… %.8x", strings.ToValidUTF8(pattern[:maxPatternBytes], ""), sha256.Sum256([]byte(pattern)))
	}
	return pattern
}

// HasErrorPattern reports whether the newest failure has a pattern. An empty one is no condition.
func HasErrorPattern(failures []*fsmpb.Failure, pattern string) bool {
	return pattern == "" || len(failures) > 0 && ErrorPattern(failures[len(failures)-1].Error) == pattern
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
