package fsm

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Users and API keys have lists of rights. A right has a verb and a pattern for the names of queues:
//
//	look PATTERN     see the settings and numbers of a queue
//	send PATTERN     look, and send messages and cancel them by deduplication key
//	receive PATTERN  look, and receive messages and finish them by receipt
//	manage PATTERN   all of the above, and change queues and any of their messages
//	backup           download a backup
//	admin            everything; only users can have it
//
// A pattern is the name of a queue, or the start of names followed by *. self_registered.go has a third kind.

// AnyQueue is the pattern that all names match.
const AnyQueue = "*"

// ParseRight reads a right in the form that clients use, such as "receive orders-*".
func ParseRight(text string) (*fsmpb.Right, bool) {
	verb, pattern, _ := strings.Cut(text, " ")
	r := &fsmpb.Right{Verb: fsmpb.Verb(fsmpb.Verb_value[strings.ToUpper(verb)]), Pattern: pattern}
	return r, isRight(r) && RightText(r) == text
}

// RightText returns a right in the form that clients use.
func RightText(r *fsmpb.Right) string {
	return strings.TrimSuffix(strings.ToLower(r.GetVerb().String())+" "+r.GetPattern(), " ")
}

func isRight(r *fsmpb.Right) bool {
	switch r.GetVerb() {
	case fsmpb.Verb_LOOK, fsmpb.Verb_SEND, fsmpb.Verb_RECEIVE, fsmpb.Verb_MANAGE:
		return isPattern(r.Pattern) || r.Pattern == RegisteredQueues
	case fsmpb.Verb_BACKUP, fsmpb.Verb_ADMIN:
		return r.Pattern == ""
	}
	return false
}

// areRights checks a list for a user or an API key.
func areRights(can []*fsmpb.Right, ofKey bool) bool {
	isWrong := func(r *fsmpb.Right) bool { return !isRight(r) || ofKey && r.Verb == fsmpb.Verb_ADMIN }
	return len(can) <= MaxRights && !slices.ContainsFunc(can, isWrong)
}

func isAdmin(can []*fsmpb.Right) bool { return Allows(can, fsmpb.Verb_ADMIN, "") }

func isPattern(p string) bool {
	isOther := func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("-_.", c)
	}
	start := strings.TrimSuffix(p, "*")
	return p != "" && len(start) <= MaxQueueNameBytes && !strings.ContainsFunc(start, isOther)
}

// Allows reports whether a list includes a right. name is the name of a queue, AnyQueue for a right on all queues, or empty for
// BACKUP and ADMIN. Every command calls it, so it only compares strings.
func Allows(can []*fsmpb.Right, verb fsmpb.Verb, name string) bool {
	for _, r := range can {
		if Includes(r, verb, name) {
			return true
		}
	}
	return false
}

// ManagesAny reports whether a list includes the right manage for some name.
func ManagesAny(can []*fsmpb.Right) bool {
	return slices.ContainsFunc(can, func(r *fsmpb.Right) bool { return r.Verb == fsmpb.Verb_MANAGE || r.Verb == fsmpb.Verb_ADMIN })
}

// Includes reports whether one right is enough for another.
func Includes(r *fsmpb.Right, verb fsmpb.Verb, name string) bool {
	return r.Verb == fsmpb.Verb_ADMIN || includes(r.Verb, verb) && matches(r.Pattern, name)
}

func includes(have, want fsmpb.Verb) bool {
	return have == want || want == fsmpb.Verb_LOOK && have < fsmpb.Verb_BACKUP || have == fsmpb.Verb_MANAGE && want < fsmpb.Verb_BACKUP
}

func matches(pattern, name string) bool {
	if n := len(pattern) - 1; n >= 0 && pattern[n] == '*' {
		return strings.HasPrefix(name, pattern[:n])
	}
	return pattern == name
}
