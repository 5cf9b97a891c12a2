package input

import (
	"encoding/json" // v1: users see the text and the position of its syntax errors
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v4"
	"go.yaml.in/yaml/v4/plugin/loaderlimits"
)

const (
	maxDepth = 100
	// entriesPerMiB limits the number of values, because the library needs 200 bytes for each.
	entriesPerMiB = 125_000
)

// YAMLError says what is wrong in a file. It quotes no value, which could be a secret.
type YAMLError struct {
	Line   int
	Reason string
}

func (e *YAMLError) Error() string { return fmt.Sprintf("line %d: %s", e.Line, e.Reason) }

// YAML returns the mapping at the top of each document of a YAML or JSON file, except for empty
// documents. The nodes have no aliases and no <<, and no mapping has a name twice. Its limits on
// entries and aliases grow with maxMiB, which limits the size.
func YAML(content []byte, maxMiB int) ([]*yaml.Node, *YAMLError) {
	if len(content) > maxMiB<<20 {
		return nil, &YAMLError{1, fmt.Sprintf("the file has more than %d MiB", maxMiB)}
	}
	text, err := Text(content)
	if wrong, ok := errors.AsType[*LineError](err); ok {
		return nil, &YAMLError{wrong.Number, "the line is " + wrong.Err.Error()}
	}
	entries := 0
	for _, separator := range []string{"\n", ",", "[", "{", "- "} {
		entries += strings.Count(text, separator)
	}
	if entries > maxMiB*entriesPerMiB {
		return nil, &YAMLError{1, fmt.Sprintf("the file has more than %d lines and entries", maxMiB*entriesPerMiB)}
	}
	documents, wrong := parse(text)
	if wrong != nil {
		return nil, wrong
	}
	var tops []*yaml.Node
	aliases := expansion{maxMiB: 8 * maxMiB, sizes: map[*yaml.Node]int{}}
	for _, document := range documents {
		top := document.Content[0]
		if IsNull(top) {
			continue
		}
		if top.Kind != yaml.MappingNode {
			return nil, &YAMLError{top.Line, `use lines of the form "name: value"` + advice(text, top.Line)}
		}
		if wrong := aliases.expand(top); wrong != nil {
			return nil, wrong
		}
		tops = append(tops, top)
	}
	return tops, nil
}

// Pairs returns the names and values of a mapping.
func Pairs(n *yaml.Node) iter.Seq2[*yaml.Node, *yaml.Node] {
	return func(yield func(key, value *yaml.Node) bool) {
		for i := 0; i < len(n.Content) && yield(n.Content[i], n.Content[i+1]); i += 2 {
		}
	}
}

// IsNull reports whether a node stands for a missing value.
func IsNull(n *yaml.Node) bool { return n.Kind == yaml.ScalarNode && n.Tag == "!!null" }

var plainName = regexp.MustCompile(`^[A-Za-z_ -]{1,40}$`)

// NameOf returns a name of a mapping for an error, unless it may be a secret that was pasted without a name.
func NameOf(key, value *yaml.Node) string {
	if IsNull(value) || !plainName.MatchString(key.Value) {
		return "this name"
	}
	return fmt.Sprintf("%q", key.Value)
}

var beginsAsJSON = regexp.MustCompile(`^\s*(//|\{\s*["/])`)

// parse returns the documents of a text. JSON goes to the JSON library, because the YAML library
// rejects the surrogate pairs in which Python and Java write emoji.
func parse(text string) (documents []yaml.Node, _ *YAMLError) {
	content := []byte(text)
	notJSON, _ := errors.AsType[*json.SyntaxError](json.Unmarshal(content, new(json.RawMessage)))
	if notJSON == nil {
		return parseJSON(text)
	}
	limits := loaderlimits.New(loaderlimits.DepthValue(maxDepth))
	err := yaml.Load(content, &documents, yaml.WithAllDocuments(), yaml.WithPlugin(limits))
	e, ok := errors.AsType[*yaml.LoadError](err)
	switch {
	case err == nil:
		return documents, nil
	case beginsAsJSON.MatchString(text):
		return nil, &YAMLError{lineAt(text, int(notJSON.Offset)-1), "this is not JSON: " + notJSON.Error()}
	case !ok:
		return nil, &YAMLError{1, "this is not YAML"}
	}
	line, reason := e.Mark.Line, e.Message
	switch {
	case e.Stage == yaml.ReaderStage:
		line = lineAt(text, e.Mark.Index)
	case e.Stage == yaml.ComposerStage: // the message would quote the alias
		reason = "an alias has no anchor before it"
	case strings.HasSuffix(e.ContextMsg, "simple key"), strings.HasSuffix(e.Message, "end of stream"):
		line = e.ContextMark.Line // where the name without a colon or the open quote begins
	}
	return nil, &YAMLError{line, "this is not YAML: " + reason + advice(text, line)}
}

func lineAt(text string, offset int) int {
	return 1 + strings.Count(text[:min(offset, len(text))], "\n")
}

// remedies are for the usual mistakes, by the text that shows them.
var remedies = [][2]string{
	{"\u00a0", "replace the no-break space with a plain space"},
	{"// ", "begin a comment with # instead of //"},
	{"```", "remove the lines with ```"},
	{"%YAML", "remove the line with %YAML"},
	{"\t", "indent with spaces instead of tabs"},
	{`\ud8`, `write an emoji as it is, or as \U0001F389`},
	{"*", "put a text that begins with * in quotes"},
}

// advice returns the remedy for a mistake in a line or the one before, or nothing.
func advice(text string, line int) string {
	lines := strings.SplitN(text, "\n", line+1)
	near := strings.Join(lines[min(max(0, line-2), len(lines)):min(line, len(lines))], "\n")
	for _, r := range remedies {
		if strings.Contains(near, r[0]) {
			return "; " + r[1]
		}
	}
	return ""
}

// parseJSON returns valid JSON as one YAML document.
func parseJSON(text string) ([]yaml.Node, *YAMLError) {
	d := jsontext.NewDecoder(strings.NewReader(text), jsontext.AllowDuplicateNames(true))
	open := []*yaml.Node{{Kind: yaml.DocumentNode}}
	for line, offset := 1, int64(0); ; offset = d.InputOffset() {
		token, err := d.ReadToken()
		if err == io.EOF {
			return []yaml.Node{*open[0]}, nil
		} else if err != nil {
			return nil, &YAMLError{line, `the next text has half of a surrogate pair, such as \ud83c`}
		}
		line += strings.Count(text[offset:d.InputOffset()], "\n")
		parent, n := open[len(open)-1], &yaml.Node{Kind: yaml.ScalarNode, Line: line}
		switch token.Kind() {
		case '}', ']':
			open = open[:len(open)-1]
			continue
		case '{':
			n.Kind, open = yaml.MappingNode, append(open, n)
		case '[':
			n.Kind, open = yaml.SequenceNode, append(open, n)
		case 'n':
			n.Tag = "!!null"
		default:
			n.Value = token.String()
		}
		parent.Content = append(parent.Content, n)
	}
}

// nodeBytes is what a node counts for, besides its text.
const nodeBytes = 16

// expansion replaces aliases and merges. The library does that only for Go values, which have no lines.
type expansion struct {
	maxMiB int
	total  int                // the size of the nodes so far, as if each alias were a copy
	sizes  map[*yaml.Node]int // of the anchors that are complete
}

// expand changes a node and its children in place. An alias keeps its line, and shares the children of its anchor.
func (x *expansion) expand(n *yaml.Node) *YAMLError {
	before := x.total
	size, isComplete := x.sizes[n.Alias]
	x.total += nodeBytes + len(n.Value) + size
	if x.total > x.maxMiB<<20 || n.Alias != nil && !isComplete {
		return &YAMLError{n.Line, fmt.Sprintf("the aliases expand to more than %d MiB, or an anchor contains itself", x.maxMiB)}
	}
	if anchor := n.Alias; anchor != nil {
		*n = yaml.Node{Kind: anchor.Kind, Style: anchor.Style, Tag: anchor.Tag, Value: anchor.Value, Content: anchor.Content, Line: n.Line}
		return nil
	}
	for _, child := range n.Content {
		if err := x.expand(child); err != nil {
			return err
		}
	}
	if n.Anchor != "" {
		x.sizes[n] = x.total - before
	}
	if n.Kind == yaml.MappingNode {
		return merge(n)
	}
	return nil
}

// merge replaces << in a mapping with the entries that the mapping does not have itself.
func merge(n *yaml.Node) *YAMLError {
	lines := map[string]int{}
	for key, value := range Pairs(n) {
		if key.Kind != yaml.ScalarNode {
			return &YAMLError{key.Line, "a name must be text; replace placeholders such as {{ }} before you use the file"}
		}
		if first, twice := lines[key.Value]; twice && key.Tag != "!!merge" {
			return &YAMLError{key.Line, fmt.Sprintf("%s is given twice, first in line %d", NameOf(key, value), first)}
		}
		lines[key.Value] = key.Line
	}
	var all []*yaml.Node
	for key, value := range Pairs(n) {
		if key.Tag != "!!merge" {
			all = append(all, key, value)
			continue
		}
		others := []*yaml.Node{value}
		if value.Kind == yaml.SequenceNode {
			others = value.Content
		}
		for _, other := range others {
			if other.Kind != yaml.MappingNode {
				return &YAMLError{other.Line, `the value of << must have the form "name: value"`}
			}
			for key, value := range Pairs(other) {
				if _, has := lines[key.Value]; !has {
					lines[key.Value], all = key.Line, append(all, key, value)
				}
			}
		}
	}
	n.Content = all
	return nil
}
