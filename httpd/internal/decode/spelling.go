package decode

import (
	"reflect"
	"strings"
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
		d, shorter := distance(a, b), min(len(a), len(b))
		isTypo := d <= 1 || d == 2 && shorter >= 8
		isPart := shorter >= 4 && (strings.Contains(a, b) || strings.Contains(b, a))
		if (isTypo || isPart) && (best == "" || d < least) {
			best, least = field, d
		}
	}
	return best
}

// distance counts the bytes to insert, delete, replace or swap with the next one to turn a into b.
func distance(a, b string) int {
	older, last, row := make([]int, len(b)+1), make([]int, len(b)+1), make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		older, last, row = last, row, older
		row[0] = i + 1
		for j := range len(b) {
			row[j+1] = min(last[j], last[j+1], row[j]) + 1
			switch {
			case a[i] == b[j]:
				row[j+1] = last[j]
			case i > 0 && j > 0 && a[i] == b[j-1] && a[i-1] == b[j]:
				row[j+1] = min(row[j+1], older[j-1]+1)
			}
		}
	}
	return row[len(b)]
}
