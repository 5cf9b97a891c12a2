package console

import (
	"slices"
	"strings"
	"testing"
)

// TestEveryCopiedPartHasItsStoredSpelling copies each run of lines from a displayed body.
// A browser turns the line breaks into spaces.
func TestEveryCopiedPartHasItsStoredSpelling(t *testing.T) {
	for _, body := range []string{
		`{"customer":"c-1","note":"a: b, \"c\" \\","items":[1,2.5,{"sku":"Zoë"}],"none":{},"ok":true}`,
		`{"customer": "c-1", "note": "a: b, \"c\" \\", "items": [1, 2.5, {"sku": "Zo\u00eb"}], "ok": true}`,
	} {
		shown, _ := indented(body)
		lines := strings.Split(shown, "\n")
		for from := range lines {
			for to := from + 1; to <= len(lines); to++ {
				copied := strings.Join(lines[from:to], " ")
				isStored := func(one string) bool { return strings.Contains(body, one) }
				if all := spellingsOf(copied); !slices.ContainsFunc(all, isStored) {
					t.Errorf("%q is spelt %q, and %s has none of these", copied, all, body)
				}
			}
		}
	}
}

func TestSpellings(t *testing.T) {
	for text, want := range map[string]string{
		`timeout: no luck, again`: `timeout: no luck, again`,
		`name": "A, B`:            `name": "A, B|name":"A, B`,
		`"a":"x y"`:               `"a": "x y"|"a":"x y"`,
		`Zoë & 😀`:                 `Zoë & 😀`,
		` `:                       ``,
	} {
		if got := strings.Join(spellingsOf(text), "|"); got != want {
			t.Errorf("%s is spelt %s, want %s", text, got, want)
		}
	}
}
