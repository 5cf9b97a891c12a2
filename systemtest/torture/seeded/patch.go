package seeded

import (
	"errors"
	"fmt"
	"strings"
)

// filePatch is the part of a unified diff that changes one file.
type filePatch struct {
	path  string
	isNew bool // the patch creates the file
	hunks []hunk
}

// hunk replaces old, which must be in the file exactly once.
type hunk struct{ old, new string }

// parsePatch reads a unified diff. It ignores line numbers, so patches survive changes elsewhere in a file.
func parsePatch(text string) []*filePatch {
	var files []*filePatch
	isNew := false
	for line := range strings.Lines(text) {
		switch {
		case strings.HasPrefix(line, "--- "):
			isNew = strings.TrimSpace(line) == "--- /dev/null"
		case strings.HasPrefix(line, "+++ b/"):
			files = append(files, &filePatch{path: strings.TrimSpace(line[len("+++ b/"):]), isNew: isNew})
		case len(files) == 0: // the description
		case strings.HasPrefix(line, "@@"):
			f := files[len(files)-1]
			f.hunks = append(f.hunks, hunk{})
		default:
			files[len(files)-1].add(line)
		}
	}
	return files
}

// add appends a line of the diff to the last hunk.
func (f *filePatch) add(line string) {
	if len(f.hunks) == 0 {
		return
	}
	h := &f.hunks[len(f.hunks)-1]
	switch line[0] {
	case '-':
		h.old += line[1:]
	case '+':
		h.new += line[1:]
	case ' ':
		h.old += line[1:]
		h.new += line[1:]
	}
}

func (f *filePatch) apply(source string) (string, error) {
	if len(f.hunks) == 0 {
		return "", errors.New("the patch does not change " + f.path)
	}
	for i, h := range f.hunks {
		if n := strings.Count(source, h.old); n != 1 {
			return "", fmt.Errorf("hunk %d does not apply: %s contains its old lines %d times instead of once", i+1, f.path, n)
		}
		source = strings.Replace(source, h.old, h.new, 1)
	}
	return source, nil
}
