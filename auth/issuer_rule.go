package auth

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/golang-jwt/jwt/v5"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// maxSubjectBytes is the limit of OpenID Connect for the claim sub. It also applies to the name.
const maxSubjectBytes = 255

// subjectOf returns the subject of checked claims, or an error if they match no rule.
func subjectOf(issuer *fsmpb.Issuer, claims map[string]any) (*fsmpb.Subject, error) {
	id, _ := claims["sub"].(string)
	name, _ := claimOf(claims, issuer.NameClaim).(string)
	subject := &fsmpb.Subject{Issuer: issuer.Id, Id: id, Name: cmp.Or(name, id)}
	if !isSubjectText(subject.Id) || !isSubjectText(subject.Name) {
		return nil, rejectToken(nil, "The token needs a subject (sub) and a name of 1 to 255 bytes without control characters.")
	}
	for _, rule := range issuer.Rules {
		if !slices.ContainsFunc(rule.Claims, func(c *fsmpb.Tag) bool { return !matchesClaim(claimOf(claims, c.Name), c.Value) }) {
			subject.Rules = append(subject.Rules, rule.Id)
		}
	}
	if len(subject.Rules) == 0 {
		return nil, rejectToken(errNotConfigured, "No rule of the trusted issuer "+issuer.Name+" matches the claims of "+subject.Name+". Ask an admin for one.")
	}
	return subject, nil
}

// TokenMatches reports whether the claims of a token match the patterns of a rule. It does not check the token, so it only predicts
// what a node would decide.
func TokenMatches(token string, patterns map[string]string) bool {
	claims := jwt.MapClaims{}
	_, _, _ = jwt.NewParser().ParseUnverified(token, claims) // a damaged token has no claims
	for name, pattern := range patterns {
		if !matchesClaim(claimOf(claims, name), pattern) {
			return false
		}
	}
	return true
}

func isSubjectText(text string) bool {
	return text != "" && len(text) <= maxSubjectBytes && !strings.ContainsFunc(text, func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Cf) })
}

// claimOf returns a claim, or nil. A dot leads into an object, but names can also contain dots, as in kubernetes.io.namespace.
// An email address does not count if the issuer says that it is not verified, because anybody can enter any address.
func claimOf(claims map[string]any, name string) any {
	if verified := claims["email_verified"]; name == "email" && (verified == false || verified == "false") {
		return nil
	}
	if value, ok := claims[name]; ok {
		return value
	}
	for i, c := range name {
		if inner, ok := claims[name[:i]].(map[string]any); ok && c == '.' {
			return claimOf(inner, name[i+1:])
		}
	}
	return nil
}

// matchesClaim reports whether a claim, or an item of it, matches a pattern. One * in the pattern stands for any text.
func matchesClaim(claim any, pattern string) bool {
	var text string
	switch v := claim.(type) {
	case []any:
		return slices.ContainsFunc(v, func(item any) bool { return matchesClaim(item, pattern) })
	case string:
		text = v
	case bool:
		text = strconv.FormatBool(v)
	case float64:
		if text = strconv.FormatFloat(v, 'f', -1, 64); max(v, -v) >= 1<<53 { // it may have been rounded
			return false
		}
	default:
		return false
	}
	start, end, hasStar := strings.Cut(pattern, "*")
	if !hasStar {
		return text == pattern
	}
	return len(text) >= len(start)+len(end) && strings.HasPrefix(text, start) && strings.HasSuffix(text, end)
}
