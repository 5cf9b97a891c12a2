package decode

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// MaxClipBytes limits how much of a client's text appears in errors and logs.
const MaxClipBytes = 100

// IsWord reports whether s has only ASCII letters, digits and characters of more.
func IsWord(s, more string) bool {
	for i := range len(s) {
		c := s[i]
		switch {
		case c >= '0' && c <= '9', c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z':
		case strings.IndexByte(more, c) < 0:
			return false
		}
	}
	return true
}

// LabelRule describes the texts that input.IsLabel accepts.
const LabelRule = "be 1 to %d bytes of printable UTF-8"

// IsQueueName reports whether a queue can have this name. Clients would change the paths of names such as "..".
func IsQueueName(name string) bool {
	return name != "" && len(name) <= limits.MaxQueueNameBytes && name[0] != '.' && IsWord(name, "-_.")
}

// QueueNameRule describes the names that IsQueueName accepts.
var QueueNameRule = fmt.Sprintf("1 to %d characters of A-Z, a-z, 0-9, _, - and dots, and no dot at the start", limits.MaxQueueNameBytes)

// CheckNewQueueName rejects invalid names for new queues. Clients of Amazon SQS recognize FIFO queues by their names.
func CheckNewQueueName(name string, fifo bool) error {
	if !IsQueueName(name) {
		return apierror.Invalid("name", "be %s", QueueNameRule)
	}
	if strings.HasSuffix(name, ".fifo") && !fifo {
		return apierror.Invalid("name", `not end in .fifo, unless the queue is created with "fifo": true`)
	}
	return nil
}

// IsUserName reports whether a user can have this name.
func IsUserName(name string) bool {
	if name == "" || len(name) > limits.MaxUserNameBytes || name != strings.TrimSpace(name) || !utf8.ValidString(name) {
		return false
	}
	return !strings.ContainsFunc(name, IsUnseen)
}

// IsUnseen reports whether a character is invisible. Names with such characters could look alike.
func IsUnseen(c rune) bool {
	return unicode.IsControl(c) || unicode.In(c, unicode.Cf, unicode.Zl, unicode.Zp) // format characters, line and paragraph separators
}

// CheckUserName rejects invalid names for new users.
func CheckUserName(name string) error {
	if !IsUserName(name) {
		return apierror.Invalid("username", "be 1 to %d bytes without control or format characters and without spaces at its ends", limits.MaxUserNameBytes)
	}
	return nil
}

// CheckNewPassword rejects passwords that are too short or too long.
func CheckNewPassword(field, password string) error {
	if auth.CheckPassword(password) != nil {
		return apierror.Invalid(field, "be %d to %d characters", auth.MinPasswordLength, auth.MaxPasswordLength)
	}
	return nil
}

// Required rejects a missing or empty string.
func Required(field, value string) error {
	if value == "" {
		return apierror.Invalid(field, "be a string that is not empty")
	}
	return nil
}

// Clip shortens a client's text for errors and logs.
func Clip(s string) string {
	if len(s) <= MaxClipBytes {
		return s
	}
	s = s[:MaxClipBytes]
	for len(s) > 0 && !utf8.ValidString(s) {
		s = s[:len(s)-1]
	}
	return s + "..."
}
