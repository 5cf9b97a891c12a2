package client

import (
	"encoding/base64"
	"encoding/json/v2"
	"fmt"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// keyLife limits the time for retries of a send. The cluster stores results for at least two minutes.
// The difference is for fast clocks and slow requests.
const keyLife = 90 * time.Second

// SendOption changes how messages are sent.
type SendOption func(*sendOptions)

type sendOptions struct {
	key        string // empty: a random one
	repeatable bool
}

// IdempotencyKey makes it safe to repeat a send, for example after a crash: the same send with the
// same key returns the first result and stores no second message. A different send with the key
// fails with CodeKeyReused. The cluster stores the result for 10 minutes, or for at least 2 minutes if the user has
// used 10,000 newer keys.
//
// A key has 1 to 128 bytes of printable UTF-8, without spaces at its ends. Without this option, each
// call has a random key.
func IdempotencyKey(key string) SendOption { return func(o *sendOptions) { o.key = key } }

// WithoutIdempotencyKey makes small sends cheaper for the cluster. The client then does not retry a
// send whose outcome is unknown.
func WithoutIdempotencyKey() SendOption { return func(o *sendOptions) { o.repeatable = false } }

// sendOperation returns the operation for a send, and the key that the caller has chosen.
func sendOperation(queue string, options []SendOption) (operation, string, error) {
	o := sendOptions{repeatable: true}
	for _, option := range options {
		option(&o)
	}
	if !o.repeatable {
		o.key = ""
	}
	if strings.ContainsFunc(o.key, unicode.IsControl) || strings.Trim(o.key, " ") != o.key { // a header cannot carry it
		return operation{}, "", fmt.Errorf("idempotency key %q: use only printable characters, and no spaces at its ends", o.key)
	}
	if !utf8.ValidString(o.key) { // a frame of the stream cannot carry it
		return operation{}, "", entryError(CodeInvalid, fmt.Sprintf("The idempotency key %q must be text in UTF-8.", o.key))
	}
	return operation{queue, sendMessage, o.repeatable}, o.key, nil
}

// callerOf returns a text that two credentials share only if the cluster takes them for the same caller. Idempotency keys and the
// sessions of streams belong to a caller, so a send that another one repeats is stored again.
//
// Each API key is a caller. The tokens of a user, or of a subject of an issuer, are one caller.
func callerOf(credential string) string {
	parts := strings.Split(credential, ".")
	if len(parts) != 3 {
		return credential
	}
	var claims map[string]any
	payload, err := base64.RawURLEncoding.DecodeString(parts[1])
	if err != nil || json.Unmarshal(payload, &claims) != nil || claims["sub"] == nil {
		return credential
	}
	// The audience chooses among issuers with the same URL. The cluster's own tokens name a user in uid, or a subject in who.
	return fmt.Sprintf("%#v", []any{claims["iss"], claims["aud"], claims["sub"], claims["uid"], claims["who"]})
}

// canUse reports whether the next attempt can have another credential, and still get the result of an earlier one.
func (r *call) canUse(token string) bool {
	return r.key == "" || !r.unsure() || callerOf(token) == callerOf(r.token)
}
