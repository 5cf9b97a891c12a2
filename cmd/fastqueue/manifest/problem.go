package manifest

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/fastqueue/fastqueue/auth"
)

// maxProblems is the number of problems that an error lists.
const maxProblems = 20

// position is a line of a file.
type position struct {
	file string
	line int
}

func (p position) String() string { return fmt.Sprintf("%s:%d", p.file, p.line) }

// Problems is the error for files that cannot be applied. Nothing has changed.
type Problems struct {
	Denied bool // the caller lacks a right

	lines []string
	more  bool
}

func (p *Problems) Error() string {
	if len(p.lines) == 1 {
		return p.lines[0]
	}
	all := "nothing was changed, because of these problems:\n" + strings.Join(p.lines, "\n")
	if p.more {
		all += "\nand more"
	}
	return all
}

func (p *Problems) add(at position, format string, args ...any) {
	if p.more {
		return
	}
	line := withoutKeys(at.String() + ": " + fmt.Sprintf(format, args...))
	switch {
	case slices.Contains(p.lines, line): // from an anchor that is used several times
	case len(p.lines) == maxProblems:
		p.more = true
	default:
		p.lines = append(p.lines, line)
	}
}

// err returns nil if there are no problems.
func (p *Problems) err() error {
	if len(p.lines) == 0 {
		return nil
	}
	return p
}

// keyText finds API keys, and also those that lack a few characters.
var keyText = regexp.MustCompile(auth.APIKeyPrefix + `[\w+/=-]{20,}`)

func withoutKeys(s string) string { return keyText.ReplaceAllString(s, auth.APIKeyPrefix+"...") }
