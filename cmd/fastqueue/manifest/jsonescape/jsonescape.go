// Package jsonescape lets the YAML library read all escapes of JSON.
package jsonescape

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"
)

// JSON is YAML 1.2, but the library rejects two of its escapes: \/ and surrogate pairs. They are escapes only in double
// quotes, and only the library knows where those are. So it reads a text in which their backslashes are hidden.

// hiddenBackslash is a noncharacter, which Unicode reserves for such internal uses.
const hiddenBackslash = "\ufdd0"

const jsonEscapes = `\\/|\\u[dD][89abAB][[:xdigit:]]{2}\\u[dD][c-fC-F][[:xdigit:]]{2}`

var (
	visibleEscape = regexp.MustCompile(`\\\\|` + jsonEscapes)
	hiddenEscape  = regexp.MustCompile(strings.ReplaceAll(jsonEscapes, `\\`, hiddenBackslash))
	// onlyInJSON finds characters that the library rejects or takes for line breaks.
	onlyInJSON = regexp.MustCompile(`[\x{7f}-\x{9f}\x{2028}\x{2029}\x{fffe}\x{ffff}]`)
)

// Hide prepares a text for the library. Its nodes then need Restore.
func Hide(text string) string {
	if json.Valid([]byte(text)) { // so tabs are outside of strings, and the other characters inside
		text = onlyInJSON.ReplaceAllStringFunc(strings.ReplaceAll(text, "\t", " "), func(c string) string {
			return fmt.Sprintf(`\u%04x`, []rune(c)[0])
		})
	}
	return visibleEscape.ReplaceAllStringFunc(text, func(escape string) string {
		if escape == `\\` {
			return escape
		}
		return strings.ReplaceAll(escape, `\`, hiddenBackslash)
	})
}

// Restore undoes Hide in a node and its children.
func Restore(n *yaml.Node) {
	if strings.Contains(n.Value, hiddenBackslash) {
		n.Value = hiddenEscape.ReplaceAllStringFunc(n.Value, func(hidden string) string {
			text := strings.ReplaceAll(hidden, hiddenBackslash, `\`)
			if n.Style&yaml.DoubleQuotedStyle != 0 {
				_ = json.Unmarshal([]byte(`"`+text+`"`), &text) // the pattern finds only valid escapes
			}
			return text
		})
	}
	for _, child := range n.Content {
		Restore(child)
	}
}
