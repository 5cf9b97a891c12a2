package input

import (
	"regexp"
	"strings"
)

var (
	versionDirective = regexp.MustCompile(`^%YAML[ \t]+1\.\d+(\s+#.*)?\s*$`)
	documentMarker   = regexp.MustCompile(`^(---|\.\.\.)(\s+#.*)?\s*$`)
	blockHeader      = regexp.MustCompile(`(?:^|\s)[|>][+-]?(\d?)[+-]?(?:\s+#.*)?\s*$`)
)

// SimplifyYAML rewrites valid lines at which YAML libraries fail: the directive %YAML, the markers of
// empty documents, and tabs in blank lines or before comments. Values and line numbers stay the same.
func SimplifyYAML(text string) string {
	lines := strings.Split(text, "\n")
	var block blockScalar
	marker := -1 // the line that began the current document, while that is empty
	dropMarker := func() {
		if marker >= 0 {
			lines[marker] = "#"
		}
	}
	for i, line := range lines {
		switch content := strings.TrimLeft(line, " \t"); {
		case block.contains(line):
		case content == "" || content[0] == '#':
			lines[i] = content
		case versionDirective.MatchString(line):
			lines[i] = "#"
		case documentMarker.MatchString(line):
			dropMarker()
			lines[i], marker = "---", i
		default:
			block, marker = blockAfter(line), -1
		}
	}
	dropMarker()
	return strings.Join(lines, "\n")
}

// blockScalar follows a text after | or >, in which tabs are content. In doubt, a line belongs to it.
type blockScalar struct {
	open   bool
	indent int // 0: the first line with content decides
}

func blockAfter(line string) blockScalar {
	if !strings.ContainsAny(line, "|>") {
		return blockScalar{}
	}
	header := blockHeader.FindStringSubmatch(line)
	if header != nil && header[1] != "" { // the first line may be indented more than the others
		return blockScalar{open: true, indent: 1}
	}
	return blockScalar{open: header != nil}
}

// contains must get each line after the header.
func (b *blockScalar) contains(line string) bool {
	spaces := len(line) - len(strings.TrimLeft(line, " "))
	if !b.open || spaces == len(line) {
		return b.open
	}
	if b.indent == 0 {
		b.indent = spaces
	}
	inside := spaces >= max(1, b.indent)
	b.open = inside || strings.TrimLeft(line, " \t") == ""
	return inside
}
