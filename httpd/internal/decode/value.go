package decode

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
)

// Integer is an optional whole number. Invalid values are no decoding errors, so that Between can
// report the allowed range.
type Integer struct {
	Given  bool
	Valid  bool
	Quoted bool // a number in a string
	Value  int64
}

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (i *Integer) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	raw, err := d.ReadValue()
	if err != nil {
		return err
	}
	*i = Integer{Given: raw.Kind() != 'n'}
	switch raw.Kind() {
	case '0':
		i.Value, i.Valid = wholeNumber(string(raw))
	case '"':
		_, i.Quoted = wholeNumber(string(raw[1 : len(raw)-1]))
	}
	return nil
}

// wholeNumber also accepts 600.0 and 6e2, which is how many languages write the result of a
// calculation.
func wholeNumber(text string) (int64, bool) {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil {
		return n, true
	}
	f, err := strconv.ParseFloat(text, 64)
	return int64(f), err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53
}

// Between returns the number if it is in a range, or otherwise if the field is missing.
func (i Integer) Between(field string, least, most, otherwise int64) (int64, error) {
	switch {
	case !i.Given:
		return otherwise, nil
	case i.Quoted:
		return 0, apierror.Invalid(field, "be a number, not a string. Leave out the quotes")
	case !i.Valid || i.Value < least || i.Value > most:
		return 0, apierror.Invalid(field, "be a whole number from %d to %d", least, most)
	}
	return i.Value, nil
}

// FreeText is a string that only informs, such as the reason of a failure. Programs cut such texts
// to a length, so half a character becomes U+FFFD and does not fail the request.
type FreeText string

// UnmarshalJSONFrom implements json.UnmarshalerFrom.
func (t *FreeText) UnmarshalJSONFrom(d *jsontext.Decoder) error {
	return json.UnmarshalDecode(d, (*string)(t), jsontext.AllowInvalidUTF8(true))
}

// Within returns the first most bytes of a text of at most that many characters. Most languages
// count characters when they cut.
func (t FreeText) Within(field string, most int) (string, error) {
	text := string(t)
	if len(text) <= most {
		return text, nil
	}
	if n := utf8.RuneCountInString(text); n > most {
		return "", apierror.Invalid(field, "be at most %d characters; this one has %d", most, n)
	}
	return strings.ToValidUTF8(text[:most], ""), nil
}
