package decode

import (
	"reflect"
	"strings"

	"github.com/fastqueue/fastqueue/internal/input"
)

var withoutSeparators = strings.NewReplacer("_", "", "-", "")

// Folded returns what all spellings of a field have in common. It agrees with
// json.MatchCaseInsensitiveNames for the names of our fields, which are in ASCII.
func Folded(name string) string {
	return strings.ToUpper(strings.ToLower(withoutSeparators.Replace(name)))
}

// IsSpellingOf reports whether the decoder takes a name for a field. A field with the tag case:strict
// has one spelling, because programs for the original API may send similar names without an effect.
func IsSpellingOf(name string, f reflect.StructField) bool {
	field := JSONName(f)
	return field != "" && (name == field || !strings.Contains(f.Tag.Get("json"), "case:strict") && Folded(name) == Folded(field))
}

// Nearest returns the field that a name may be a mistake for, or nothing. Such a name has a typo,
// lacks a word or has another one.
func Nearest(name string, fields []string) (best string) {
	a, least := Folded(name), 0
	for _, field := range fields {
		b := Folded(field)
		d, shorter := input.Distance(a, b), min(len(a), len(b))
		isTypo := d <= 1 || d == 2 && shorter >= 8
		isPart := shorter >= 4 && (strings.Contains(a, b) || strings.Contains(b, a))
		if (isTypo || isPart) && (best == "" || d < least) {
			best, least = field, d
		}
	}
	return best
}
