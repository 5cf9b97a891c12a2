package httpd

import (
	"crypto/sha256"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// createKey creates an API key for the current caller and returns its ID and text.
func (a *testAPI) createKey(name string) (id, key string) {
	a.t.Helper()
	r := a.must("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"`+name+`"}`)
	return r.text("id"), r.text("key")
}

func TestAPIKeyIsShownOnce(t *testing.T) {
	a := newStateAPI(t)
	r := a.must("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"ci é","expires_in_days":30,"sqs":true}`)
	id, key := r.text("id"), r.text("key")
	entry := fmt.Sprintf(`"id":%q,"name":"ci é","can":["manage *"],"hint":%q,"created":"2027-01-15T08:00:00Z","created_by":"admin","expires":"2027-02-14T08:00:00Z","last_used":`, id, key[:8])
	hash := sha256.Sum256([]byte(key))
	hash = sha256.Sum256(hash[:])
	want := fmt.Sprintf(`{"key":%q,%snull,"expired":false,"sqs":true,"fingerprint":"%x","access_key_id":"FQ%08s%s","secret_access_key":%q}`, key, entry, hash[:16], id, r.text("access_key_id")[10:20], r.text("secret_access_key"))
	if r.status != 201 || r.body != want || len(key) != 47 {
		t.Errorf("created: %d %s\nwant %s", r.status, r.body, want)
	}
	a.as(key, func() { a.must("POST", "/v1/queues", `{"name":"q"}`) })
	<-a.server.node.(*stateNode).used
	end := fmt.Sprintf(`"sqs":true,"fingerprint":"%x","version":"4b03f1bfe93f2e9f"}]}`, hash[:16])
	entry = `{` + entry + `"2027-01-15T08:00:00Z","expired":`
	a.expect("GET", "/v1/auth/api-keys", "", 200, `{"api_keys":[`+entry+`false,`+end)

	a.node.advance(30 * 24 * time.Hour)
	a.token = a.adminToken()
	a.as(key, func() { a.expectError(a.do("POST", "/v1/queues", `{"name":"r"}`), 401, errcode.Unauthenticated) })
	a.expect("GET", "/v1/auth/api-keys", "", 200, `{"api_keys":[`+entry+`true,`+end)
	a.expect("DELETE", "/v1/auth/api-keys/"+id, "", 204, "")
	a.expectError(a.do("DELETE", "/v1/auth/api-keys/"+id, ""), 404, errcode.APIKeyNotFound)
	a.expect("GET", "/v1/auth/api-keys", "", 200, `{"api_keys":[]}`)
}

func TestAPIKeyRequestsAreChecked(t *testing.T) {
	a := newStateAPI(t)
	const name = "name must be 1 to 128 bytes without control or format characters and without spaces at its ends."
	const days = "expires_in_days must be a whole number from 0 to 36500."
	for body, want := range map[string]string{
		`{}`: name, `{"name":""}`: name, `{"name":" a"}`: name, `{"name":"a\u0000"}`: name, `{"name":"` + strings.Repeat("é", 65) + `"}`: name,
		`{"name":"a","can":["backup"],"expires_in_days":-1}`: days, `{"name":"a","can":["backup"],"expires_in_days":36501}`: days, `{"name":"a","can":["backup"],"expires_in_days":"one"}`: days,
		`{"name":"a","expires_in":1}`: "Allowed fields: name, can, expires_in_days",
	} {
		if r := a.expectError(a.do("POST", "/v1/auth/api-keys", body), 400, errcode.Invalid); !strings.Contains(r.text("detail"), want) {
			t.Errorf("%s: %s", body, r.body)
		}
	}
	for _, id := range []string{"0", "x", "-1", "01", "%00", "%ff", "18446744073709551616", "a%2Fb"} {
		a.expectError(a.do("DELETE", "/v1/auth/api-keys/"+id, ""), 404, errcode.APIKeyNotFound)
	}
}

func TestAPIKeysAreChanged(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	id := a.must("POST", "/v1/auth/api-keys", `{"name":"ci","can":["send q"]}`).text("id")
	path := "/v1/auth/api-keys/" + id
	for body, want := range map[string]string{
		`{}`:                                     `"can":["send q"]`,
		`{"can":["look *","receive q"]}`:         `"can":["look *","receive q"]`,
		`{"expires_in_days":1}`:                  `"expires":"2027-01-16T08:00:00Z"`,
		`{"can":["send q"],"expires_in_days":0}`: `"expires":null`,
	} {
		if r := a.must("PATCH", path, body); !strings.Contains(r.body, want) {
			t.Errorf("%s: %s, want %s", body, r.body, want)
		}
		a.must("PATCH", path, `{"can":["send q"]}`)
	}
	const can = "can must have at least one right, and not admin"
	for body, want := range map[string]string{
		`{"can":["admin"]}`: can, `{"can":[]}`: can, `{"can":["send"]}`: "can must be an array of rights", `{"can":"send q"}`: "can must be",
		`{"expires_in_days":-1}`: "expires_in_days must be", `{"name":"x"}`: "Allowed fields: can, expires_in_days",
	} {
		if r := a.expectError(a.do("PATCH", path, body), 400, errcode.Invalid); !strings.Contains(r.text("detail"), want) {
			t.Errorf("%s: %s, want %s", body, r.body, want)
		}
	}
	a.expectError(a.do("PATCH", "/v1/auth/api-keys/999", `{}`), 404, errcode.APIKeyNotFound)
}

// The keys of programs keep working when the person who created them leaves.
func TestAPIKeysOutliveTheirCreator(t *testing.T) {
	a := newStateAPI(t)
	bob := a.user("bob", "admin")
	var key string
	a.as(bob, func() { _, key = a.createKey("ci") })
	a.must("DELETE", "/v1/auth/users/bob", "")
	a.as(bob, func() { a.expectError(a.do("GET", "/v1/queues", ""), 401, errcode.Unauthenticated) })
	a.as(key, func() { a.must("GET", "/v1/queues", "") })
	if r := a.must("GET", "/v1/auth/api-keys?created_by=bob", ""); !strings.Contains(r.body, `"hint":"`+key[:8]+`"`) || strings.Contains(r.body, key) {
		t.Errorf("bob's keys: %s", r.body)
	}
	a.expect("GET", "/v1/auth/api-keys?created_by=eve", "", 200, `{"api_keys":[]}`)
}

// A key without the right admin must not cause expensive work.
func TestPasswordsAreHashedOnlyForAdmins(t *testing.T) {
	a := newStateAPI(t)
	_, key := a.createKey("ops")
	setAuth(a.server, auth.New(auth.Config{Hasher: &auth.Hasher{}}, a.server.node.(testNode))) // this hasher blocks, so a request that hashes times out
	a.as(key, func() {
		a.expectError(a.do("POST", "/v1/auth/reset-password", `{"username":"admin","new_password":"better horse"}`), 403, errcode.Forbidden)
		a.expectError(a.do("POST", "/v1/auth/register", `{"username":"eve","password":"better horse","can":["admin"]}`), 403, errcode.Forbidden)
	})
}

func TestCredentialHeaders(t *testing.T) {
	a := newStateAPI(t)
	token := a.token
	_, key := a.createKey("ci")
	_, other := a.createKey("other")
	for _, c := range []struct {
		bearer, apiKey []string
		rejection      string // empty: accepted
	}{
		{bearer: []string{"Bearer " + key}},
		{bearer: []string{"bearer  " + key + " "}},
		{apiKey: []string{key}},
		{apiKey: []string{" " + key + " "}},
		{bearer: []string{"Bearer " + key}, apiKey: []string{key}},
		{rejection: "Authentication required"},
		{bearer: []string{"Bearer " + token}, apiKey: []string{key}, rejection: "two different credentials"},
		{bearer: []string{"Bearer " + other}, apiKey: []string{key}, rejection: "two different credentials"},
		{apiKey: []string{key, other}, rejection: "two different credentials"},
		{bearer: []string{"Bearer " + key, "Bearer " + token}, rejection: "two different credentials"},
		{bearer: []string{"Basic x"}, apiKey: []string{key}, rejection: "Authentication required"},
		{apiKey: []string{token}, rejection: "X-API-Key must be an API key"},
		{apiKey: []string{""}, rejection: "X-API-Key must be an API key"},
		{apiKey: []string{key[:46]}, rejection: "API key is mistyped or incomplete"},
		{apiKey: []string{key[:46] + "!"}, rejection: "API key is mistyped or incomplete"},
		{bearer: []string{"Bearer fqk_"}, rejection: "API key is mistyped or incomplete"},
		{bearer: []string{"Bearer fqk_" + strings.Repeat("A", 43)}, rejection: "The API key does not exist"},
		{bearer: []string{"Bearer fqk_" + strings.Repeat("A", 20_000)}, rejection: "API key is mistyped or incomplete"},
	} {
		r := httptest.NewRequest("GET", "/v1/queues", nil)
		r.Header["Authorization"], r.Header["X-Api-Key"] = c.bearer, c.apiKey
		got := a.send(r)
		if c.rejection == "" && got.status != 200 {
			t.Errorf("%v %v: %s", c.bearer, c.apiKey, got.body)
		}
		if c.rejection != "" {
			if a.expectError(got, 401, errcode.Unauthenticated); !strings.Contains(got.text("detail"), c.rejection) {
				t.Errorf("%v %v: %s, want %q", c.bearer, c.apiKey, got.body, c.rejection)
			}
		}
	}
}

// The node checks them with its own state.
func TestCredentialsWorkWithoutALeader(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/auth/register", bobsCredentials)
	_, key := a.createKey("ci")
	_, deleted := a.createKey("old")
	bob := a.login().text("access_token")
	a.must("DELETE", "/v1/auth/api-keys/"+a.keyNamed("old"), "")
	a.must("POST", "/v1/auth/delete", bobsCredentials)
	a.node.err = errNoLeader
	a.must("GET", "/v1/cluster", "")
	a.as(key, func() { a.must("GET", "/v1/cluster", "") })
	for _, credential := range []string{bob, deleted} {
		a.as(credential, func() { a.expectError(a.do("GET", "/v1/cluster", ""), 401, errcode.Unauthenticated) })
	}

	a.node.staleErr = errNoLeader // the node has no state either
	a.must("GET", "/v1/cluster", "")
	a.as(key, func() { a.expectError(a.do("GET", "/v1/cluster", ""), 503, cluster.CodeNoLeader) })
}

// keyNamed returns the ID of the caller's key with a name.
func (a *testAPI) keyNamed(name string) string {
	a.t.Helper()
	for _, k := range a.must("GET", "/v1/auth/api-keys", "").fields["api_keys"].([]any) {
		if k := k.(map[string]any); k["name"] == name {
			return k["id"].(string)
		}
	}
	a.t.Fatalf("no key %q", name)
	return ""
}

// adminToken returns a new access token of the admin.
func (a *testAPI) adminToken() string {
	return a.tokenFor(&fsmpb.User{Id: 1, Name: "admin", Version: 1})
}

// A node whose state is older than a credential must not reject it.
func TestLaggingNodesAskTheLeader(t *testing.T) {
	a := newStateAPI(t)
	old := &laggingNode{a.server.node.(*stateNode), newStateAPI(t).server.node.(*stateNode)}
	_, key := a.createKey("new")
	a.use(old)
	a.as(key, func() { a.must("GET", "/v1/cluster", "") })
	a.as("fqk_"+strings.Repeat("A", 43), func() { a.expectError(a.do("GET", "/v1/cluster", ""), 401, errcode.Unauthenticated) })
	a.node.err = errNoLeader
	a.as(key, func() { a.expectError(a.do("GET", "/v1/cluster", ""), 401, errcode.Unauthenticated) })
}

func TestAdminsCanGiveTheAPIKey(t *testing.T) {
	a := newStateAPI(t)
	const key = "fqk_Zm9vYmFyYmF6cXV4Zm9vYmFyYmF6cXV4Zm9vYmFyYmE"
	request := func(key string) string { return fmt.Sprintf(`{"name":"ci","can":["manage *"],"key":%q}`, key) }
	a.as(a.keyWith("manage *"), func() { a.expectError(a.do("POST", "/v1/auth/api-keys", request(key)), 403, errcode.Forbidden) })
	if got := a.must("POST", "/v1/auth/api-keys", request(key)).text("key"); got != key {
		t.Errorf("the key is %s", got)
	}
	a.as(key, func() { a.must("POST", "/v1/queues", `{"name":"q"}`) })
	for wrong, want := range map[string]string{key: "key must differ", key[:46]: "key must be fqk_", key[4:]: "key must be fqk_", "": "key must be fqk_"} {
		r := a.expectError(a.do("POST", "/v1/auth/api-keys", request(wrong)), 400, errcode.Invalid)
		if !strings.HasPrefix(r.text("detail"), want) || strings.Contains(r.body, key[4:20]) {
			t.Errorf("%q: %s", wrong, r.body)
		}
	}
}
