package history

import (
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Key is an API key that loses its rights while clients use it. A request without a Key has other
// credentials.
type Key struct {
	Revoked Span // from the request that revokes the rights until its confirmation; zero times: never
}

// revokedBefore reports whether the rights had certainly ended.
func (k *Key) revokedBefore(t time.Time) bool {
	return k != nil && !k.Revoked.End.IsZero() && k.Revoked.End.Before(t)
}

// validUntil reports whether the rights had certainly not ended.
func (k *Key) validUntil(t time.Time) bool {
	return k.Revoked.Start.IsZero() || t.Before(k.Revoked.Start)
}

// IsDenied reports whether an error code means that the credentials are invalid or lack a right.
func IsDenied(code string) bool {
	return code == client.CodeUnauthenticated || code == client.CodeForbidden
}

// checkKeys finds requests that succeeded with a revoked key, and requests that were rejected
// although their key was valid (I14).
func (c *check) checkKeys() {
	for _, s := range c.h.sends {
		c.checkKey("send", s.Key, s.Span, s.Outcome, s.Code)
	}
	for _, r := range c.h.receives {
		c.checkKey("receive", r.Key, r.Span, r.Outcome, r.Code)
	}
	for _, d := range c.h.deletes {
		c.checkKey("delete", d.Key, d.Span, d.Outcome, d.Code)
	}
}

func (c *check) checkKey(request string, k *Key, s Span, a Outcome, code string) {
	switch {
	case k == nil:
	case a == OK && k.revokedBefore(s.Start):
		c.add(Revoked, "a %s %s succeeded although its API key was revoked %s", request, s, k.Revoked)
	case IsDenied(code) && k.validUntil(s.End):
		c.add(Denied, "a %s %s was rejected with the code %s before its API key was revoked %s", request, s, code, k.Revoked)
	}
}
