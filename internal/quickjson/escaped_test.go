package quickjson

import (
	"encoding/json/jsontext"
	"strings"
	"testing"
)

func TestEscapedIsTheLengthOfTheQuotedText(t *testing.T) {
	for gap := range 300 {
		text := strings.Repeat(strings.Repeat("a", gap)+"\"é\\\n\x01\b", 3)
		quoted, err := jsontext.AppendQuote(nil, text)
		if got := Escaped(text); err != nil || got != len(quoted)-2 || Escaped([]byte(text)) != got {
			t.Errorf("with gaps of %d bytes: %d, want %d (%v)", gap, got, len(quoted)-2, err)
		}
	}
}
