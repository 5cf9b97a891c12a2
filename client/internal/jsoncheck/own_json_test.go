package jsoncheck

import (
	"encoding/json/jsontext"
	"strconv"
	"testing"
)

type streamedCents struct{ cents int64 }

func (m streamedCents) MarshalJSONTo(out *jsontext.Encoder) error {
	return out.WriteToken(jsontext.Int(m.cents))
}

type appendedCents struct{ cents int64 }

func (m appendedCents) AppendText(b []byte) ([]byte, error) {
	return strconv.AppendInt(b, m.cents, 10), nil
}

// The empty map makes Marshal look for a struct without exported fields.
func TestTypesWithTheirOwnJSONLoseNothing(t *testing.T) {
	text, err := Marshal([]any{streamedCents{1}, appendedCents{2}, map[string]int{}})
	if err != nil || string(text) != `[1,"2",{}]` {
		t.Errorf("the JSON is %s, with the error %v", text, err)
	}
}

type anySpelling struct {
	AmountCents int `json:"amount_cents"`
}

func (*anySpelling) UnmarshalJSONFrom(in *jsontext.Decoder) error { return in.SkipValue() }

func TestTypesWithTheirOwnJSONChooseTheirSpelling(t *testing.T) {
	if err := Spelling(`{"amountCents":1}`, new(anySpelling)); err != nil {
		t.Error(err)
	}
}
