package auth

import (
	"encoding/json"
	"testing"
)

func TestClaimsMatchPatterns(t *testing.T) {
	for _, test := range []struct {
		claims, name, pattern string
		want                  bool
	}{
		{`{"sub":"shop:a"}`, "sub", "shop:*", true},
		{`{"sub":"shop2:a"}`, "sub", "shop:*", false},
		{`{"sub":"aba"}`, "sub", "ab*ba", false},
		{`{"sub":"Ada"}`, "sub", "ada", false},
		{`{}`, "groups", "*", false},
		{`{"groups":[]}`, "groups", "*", false},
		{`{"groups":["a","ops"]}`, "groups", "ops", true},
		{`{"groups":{"ops":1}}`, "groups", "*", false},
		{`{"admin":true}`, "admin", "true", true},
		{`{"id":42}`, "id", "42", true},
		{`{"id":9007199254740993}`, "id", "9007199254740992", false},
		{`{"kubernetes.io":{"namespace":"shop"}}`, "kubernetes.io.namespace", "shop", true},
		{`{"email":"a@example.com"}`, "email", "*@example.com", true},
		{`{"email":"a@example.com","email_verified":false}`, "email", "*@example.com", false},
		{`{"email":"a@example.com","email_verified":"false"}`, "email", "*", false},
	} {
		var claims map[string]any
		if err := json.Unmarshal([]byte(test.claims), &claims); err != nil {
			t.Fatal(err)
		}
		if got := matchesClaim(claimOf(claims, test.name), test.pattern); got != test.want {
			t.Errorf("%s matches %s: %s: %v", test.claims, test.name, test.pattern, got)
		}
	}
}
