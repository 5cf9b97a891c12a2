package wire

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"

	"github.com/fastqueue/fastqueue/httpd/internal/decode"
)

// RequestTime limits how long the cluster may take for a request. The wait of a long poll comes
// on top.
const RequestTime = 4 * time.Second

// Clock returns the time of this node.
type Clock interface{ Now() time.Time }

// Timestamp is a time in RFC 3339, in UTC and without fractions of a second.
type Timestamp string

// TimestampOf converts milliseconds since 1970.
func TimestampOf(ms int64) Timestamp {
	return Timestamp(time.UnixMilli(ms).UTC().Format(time.RFC3339))
}

// TimestampOrNull returns nil for 0, which means never or unknown.
func TimestampOrNull(ms int64) *Timestamp {
	if ms == 0 {
		return nil
	}
	return new(TimestampOf(ms))
}

// ActionRequest has the field of all message requests.
type ActionRequest struct {
	Action string `json:"Action"`
}

// Find reads only the Action, and prefers its exact spelling. The handler checks the other fields.
func (in *ActionRequest) Find(body []byte) error {
	err := json.Unmarshal(body, in, jsontext.AllowInvalidUTF8(true))
	if err == nil && in.Action == "" {
		err = json.Unmarshal(body, in, jsontext.AllowInvalidUTF8(true), json.MatchCaseInsensitiveNames(true))
	}
	return decode.Error(err, body, in)
}

// Encoded returns the JSON of a value that can always be encoded.
func Encoded(value any) []byte {
	text, _ := json.Marshal(value, jsontext.AllowInvalidUTF8(true))
	return text
}
