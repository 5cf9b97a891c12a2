package client

import (
	"encoding/base64"
	"encoding/json/v2"
	"fmt"
	"strings"
)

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
