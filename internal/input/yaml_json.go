package input

import (
	"encoding/json/jsontext"
	"io"
	"strings"

	"go.yaml.in/yaml/v4"
)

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
