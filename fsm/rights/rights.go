package rights

import (
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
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
// A pattern is the name of a queue, or the start of names followed by *. fsm/access/self_registered.go has a third kind.

// AnyQueue is the pattern that all names match.
const AnyQueue = "*"

// Parse reads a right in the form that clients use, such as "receive orders-*".
func Parse(text string) (*fsmpb.Right, bool) {
	verb, pattern, _ := strings.Cut(text, " ")
	r := &fsmpb.Right{Verb: fsmpb.Verb(fsmpb.Verb_value[strings.ToUpper(verb)]), Pattern: pattern}
	return r, isValid(r) && Text(r) == text
}

// Text returns a right in the form that clients use.
func Text(r *fsmpb.Right) string {
	return strings.TrimSuffix(strings.ToLower(r.GetVerb().String())+" "+r.GetPattern(), " ")
}

func isValid(r *fsmpb.Right) bool {
	switch r.GetVerb() {
	case fsmpb.Verb_LOOK, fsmpb.Verb_SEND, fsmpb.Verb_RECEIVE, fsmpb.Verb_MANAGE:
		return IsPattern(r.Pattern) || r.Pattern == RegisteredQueues
	case fsmpb.Verb_BACKUP, fsmpb.Verb_ADMIN:
		return r.Pattern == ""
	}
	return false
}

// AreValid checks a list for a user or an API key.
func AreValid(can []*fsmpb.Right, ofKey bool) bool {
	isWrong := func(r *fsmpb.Right) bool { return !isValid(r) || ofKey && r.Verb == fsmpb.Verb_ADMIN }
	return len(can) <= limits.MaxRights && !slices.ContainsFunc(can, isWrong)
}

// IsAdmin reports whether a list has the right admin.
func IsAdmin(can []*fsmpb.Right) bool { return Allows(can, fsmpb.Verb_ADMIN, "") }

// IsPattern reports whether p is the name of a queue, or the start of names followed by *.
func IsPattern(p string) bool {
	isOther := func(c rune) bool {
		return (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && !strings.ContainsRune("-_.", c)
	}
	start := strings.TrimSuffix(p, "*")
	return p != "" && len(start) <= limits.MaxQueueNameBytes && !strings.ContainsFunc(start, isOther)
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
	return r.Verb == fsmpb.Verb_ADMIN || VerbIncludes(r.Verb, verb) && Matches(r.Pattern, name)
}

// VerbIncludes reports whether the verb have is enough for the verb want, on the same queue.
func VerbIncludes(have, want fsmpb.Verb) bool {
	return have == want || want == fsmpb.Verb_LOOK && have < fsmpb.Verb_BACKUP || have == fsmpb.Verb_MANAGE && want < fsmpb.Verb_BACKUP
}

// Matches reports whether a pattern covers the name of a queue.
func Matches(pattern, name string) bool {
	if n := len(pattern) - 1; n >= 0 && pattern[n] == '*' {
		return strings.HasPrefix(name, pattern[:n])
	}
	return pattern == name
}

// RegisteredQueues is the pattern for the queues of self-registered users. It matches no name, so
// code that only compares names grants nothing for it.
const RegisteredQueues = "@registered"

// IsSelfRegistered reports whether a list has a right with the pattern RegisteredQueues.
func IsSelfRegistered(can []*fsmpb.Right) bool {
	return slices.ContainsFunc(can, func(r *fsmpb.Right) bool { return r.Pattern == RegisteredQueues })
}

// MayAllow is Allows for code without the state, if the cluster checks the request again.
func MayAllow(can []*fsmpb.Right, verb fsmpb.Verb, name string) bool {
	return Allows(can, verb, name) || name != AnyQueue && Allows(can, verb, RegisteredQueues)
}
