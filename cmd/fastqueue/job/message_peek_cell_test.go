package job

import (
	"strings"
	"testing"
)

func TestCellCutsAfterItsCharacters(t *testing.T) {
	gap := strings.Repeat(" \n", 1_000)
	for text, want := range map[string]string{
		gap:                          "-",
		gap + "a" + gap + "b" + gap:  "a b",
		"a" + gap + "bc":             "a b...",
		"😀😀😀":                        "😀😀😀",
		strings.Repeat("😀", 1_000):   "😀😀😀...",
		"a" + strings.Repeat("€", 9): "a€€...",
	} {
		if got := cell(text, 3); got != want {
			t.Errorf("the cell for %.20q is %q, want %q", text, got, want)
		}
	}
}
