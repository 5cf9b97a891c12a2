package quickjson

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"strings"
	"testing"
)

// addTexts puts each special text at each position of a word.
func addTexts(f *testing.F, specials ...string) {
	for _, special := range specials {
		for before := range 10 {
			f.Add(strings.Repeat("a", before) + special + strings.Repeat("é", before%5))
		}
	}
}

func FuzzAppendQuote(f *testing.F) {
	addTexts(f, "", `"`, `\`, "\n", "\t", "\x00", "\x1f", " ", "\x7f", "\xff", "\xc3", "\u2028", "<", "😀", `"\"`, "\xa2\xdc")
	f.Fuzz(func(t *testing.T, text string) {
		got, err := AppendQuote([]byte("x"), text)
		if want, wantErr := jsontext.AppendQuote([]byte("x"), text); string(got) != string(want) || (err == nil) != (wantErr == nil) {
			t.Errorf("%s, %v; want %s, %v", got, err, want, wantErr)
		}
	})
}

func FuzzString(f *testing.F) {
	addTexts(f, "", `"`, `\`, `\\`, `\"`, `\n`, `\/`, `\b`, `\x`, `\u00e9`, `\ud83d\ude00`, `\ud83d`, "\n", "\xff", "\xc3\\n\xa9", "😀", `\u00e9\"`)
	f.Fuzz(func(t *testing.T, inner string) {
		text, want := []byte(`"`+inner+`"`), ""
		r := NewReader(text)
		got, err := r.Text("a"), json.Unmarshal(text, &want)
		if r.Done() != (err == nil) || r.Done() && got != want {
			t.Errorf("%q, %t; want %q, %v", got, r.Done(), want, err)
		}
	})
}

func TestUint(t *testing.T) {
	for text, ok := range map[string]bool{"0": true, "907": true, "": false, "01": false, "-1": false, "1.0": false, "1e3": false, "9999999999999999999": false} {
		var want uint64
		r := NewReader([]byte(text))
		if got := r.Uint(); r.Done() != ok || ok && (json.Unmarshal([]byte(text), &want) != nil || got != want) {
			t.Errorf("%s is %d, %t", text, got, r.Done())
		}
	}
}
