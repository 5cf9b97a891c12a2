package manifest

import (
	"bytes"
	"errors"
	"io"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/fastqueue/fastqueue/cmd/fastqueue/manifest/jsonescape"
	"github.com/fastqueue/fastqueue/internal/input"
)

const (
	// MaxBytes is the size of a file.
	MaxBytes = 8 << 20
	// maxValues limits the lines and commas of a file, because the library needs seconds for millions of tiny values.
	maxValues = 1_000_000
	// maxExpanded is the size of a file with its aliases replaced, where a node counts as nodeBytes and its text.
	maxExpanded = 64 << 20
	nodeBytes   = 16
	// maxSearchBytes is the size of a file in which the exact line of a syntax error is searched.
	maxSearchBytes = 256 << 10
)

// documents returns the top nodes of a file, or reports why it has none.
func (r *reader) documents(content []byte) []*yaml.Node {
	if len(content) > MaxBytes {
		r.problems.add(position{r.file, 1}, "the file has more than %d MiB: split it, and give each part with -f", MaxBytes>>20)
		return nil
	}
	content, err := input.Decode(content)
	if err != nil {
		r.problems.add(position{r.file, 1}, "the file is %v", err)
		return nil
	}
	plain := strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content))
	if strings.Count(plain, "\n")+strings.Count(plain, ",") > maxValues {
		r.problems.add(position{r.file, 1}, "the file has more than %d lines and commas: split it, and give each part with -f", maxValues)
		return nil
	}
	plain = strings.ReplaceAll(plain, "\n"+input.ByteOrderMark, "\n") // joined files have several marks
	lines := strings.SplitAfter(input.SimplifyYAML(jsonescape.Hide(plain)), "\n")
	for i, line := range lines {
		if utf8.ValidString(line) {
			continue
		}
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			r.problems.add(position{r.file, i + 1}, "the line is %v", input.ErrNotUTF8)
			return nil
		}
		lines[i] = strings.ToValidUTF8(line, "?") // a comment can have any encoding
	}
	if strings.HasPrefix(plain, "//") { // the library may take the whole file for one text
		r.problems.add(position{r.file, 1}, "this is not YAML: %s", slashAdvice)
		return nil
	}
	tops, err := parse(lines)
	if err != nil {
		r.syntaxError(lines, len(content), err)
		return nil
	}
	sizes, total := map[*yaml.Node]int{}, 0
	for _, top := range tops {
		jsonescape.Restore(top)
		if at := measure(top, sizes, &total); at != nil {
			r.fail(at, "the aliases expand to more than %d MiB, or an anchor contains itself", maxExpanded>>20)
			return nil
		}
	}
	if len(tops) == 0 {
		r.problems.add(position{r.file, 1}, "the file is empty: begin with a section such as queues, or write {} for none")
	}
	return tops
}

func parse(lines []string) (tops []*yaml.Node, _ error) {
	d := yaml.NewDecoder(bytes.NewBufferString(strings.Join(lines, "")))
	for {
		var document yaml.Node
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			return tops, nil
		} else if err != nil {
			return nil, err
		}
		if len(document.Content) > 0 && !isNull(document.Content[0]) {
			tops = append(tops, document.Content[0])
		}
	}
}

const slashAdvice = "begin a comment with # instead of //"

var libraryError = regexp.MustCompile(`(?s)^(?:yaml: )?(?:line (\d+): )?(.*)`)

// syntaxError reports an error of the library, which often names the start of the surrounding list, or no line at all. The
// exact line is the first one after which the file has this error.
func (r *reader) syntaxError(lines []string, size int, err error) {
	parts := libraryError.FindStringSubmatch(err.Error())
	line, _ := strconv.Atoi(parts[1])
	if size <= maxSearchBytes {
		line = sort.Search(len(lines), func(n int) bool {
			_, other := parse(lines[:n])
			return other != nil && other.Error() == err.Error()
		})
	}
	line, reason := min(max(1, line), len(lines)), parts[2]
	switch {
	case strings.Contains(reason, "anchor"): // the library would quote it
		reason = "an alias has no anchor before it; put a text that begins with * in quotes"
	case strings.Contains(lines[line-1]+lines[max(0, line-2)], "\u00a0"):
		reason += "; replace the no-break space in this line or the one before with a plain space"
	case strings.Contains(lines[line-1]+lines[max(0, line-2)], "// "):
		reason += "; " + slashAdvice
	case strings.HasPrefix(lines[line-1], "```"):
		reason += "; remove the lines with ```"
	case strings.Contains(lines[line-1], "\t"):
		reason += "; indent with spaces instead of tabs"
	case strings.Contains(lines[line-1], "*"):
		reason += "; put a text that begins with * in quotes"
	}
	r.problems.add(position{r.file, line}, "this is not YAML: %s", reason)
}

// measure adds the expanded size of a node to total, without expanding it. It returns the node at which that gets too large.
func measure(n *yaml.Node, sizes map[*yaml.Node]int, total *int) *yaml.Node {
	before := *total
	*total += nodeBytes + len(n.Value)
	if n.Kind == yaml.AliasNode {
		size, complete := sizes[n.Alias]
		if !complete {
			return n
		}
		*total += size
	}
	if *total > maxExpanded {
		return n
	}
	for _, child := range n.Content {
		if at := measure(child, sizes, total); at != nil {
			return at
		}
	}
	if n.Anchor != "" {
		sizes[n] = *total - before
	}
	return nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func isNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

// pair is a name and its value.
type pair struct{ key, value *yaml.Node }

// pairs returns the content of a mapping, followed by what it merges with << and does not have itself.
func (r *reader) pairs(n *yaml.Node, what string) (all []pair) {
	if n = resolved(n); n.Kind != yaml.MappingNode {
		r.fail(n, "%s must have the form \"name: value\"", what)
		return nil
	}
	var merged []*yaml.Node
	lines := map[string]int{}
	for i := 0; i < len(n.Content); i += 2 {
		key, value := resolved(n.Content[i]), resolved(n.Content[i+1])
		switch first, twice := lines[key.Value]; {
		case key.Tag == "!!merge" && value.Kind == yaml.SequenceNode:
			merged = append(merged, value.Content...)
		case key.Tag == "!!merge":
			merged = append(merged, value)
		case key.Kind != yaml.ScalarNode:
			r.fail(key, "a name must be text; replace placeholders such as {{ }} before you apply the file")
		case twice:
			r.fail(key, "%s is given twice, first in line %d", nameIn(pair{key, value}), first)
		default:
			lines[key.Value] = key.Line
			all = append(all, pair{key, value})
		}
	}
	for _, other := range merged {
		for _, p := range r.pairs(other, "the value of <<") {
			if _, has := lines[p.key.Value]; !has {
				lines[p.key.Value] = p.key.Line
				all = append(all, p)
			}
		}
	}
	return all
}

var plainName = regexp.MustCompile(`^[A-Za-z_ -]{1,40}$`)

// nameIn returns the name of a pair for an error, unless it may be a secret that was pasted without a name.
func nameIn(p pair) string {
	if isNull(p.value) || !plainName.MatchString(p.key.Value) {
		return "this name"
	}
	return strconv.Quote(p.key.Value)
}
