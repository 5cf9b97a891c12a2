package httpd

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

const keysPath = "/v1/auth/api-keys"

func TestNewKeyNeedsRightsAndAnAdmin(t *testing.T) {
	a := newStateAPI(t)
	a.server.registration = RegistrationClosed
	a.undocumented = true // can is required
	withoutRights := func() {
		for _, body := range []string{`{"name":"k"}`, `{"name":"k","can":null}`, `{"name":"k","can":[]}`} {
			a.rejectsWith(a.do("POST", keysPath, body), 400, errcode.Invalid, "can must")
		}
	}
	withoutRights()
	a.as(a.user("bob", "manage *"), func() {
		withoutRights()
		a.expectError(a.do("POST", keysPath, `{"name":"k","can":["look q"]}`), 403, errcode.Forbidden)
	})
	a.expect("GET", keysPath, "", 200, `{"api_keys":[]}`)
}

// A delete that ignored the parameter would revoke a key that its caller has meant to spare.
func TestDeleteOfAKeyRejectsParameters(t *testing.T) {
	a := newStateAPI(t)
	a.undocumented = true // the parameter is unknown
	id, key := a.createKey("k")
	a.rejectsWith(a.do("DELETE", keysPath+"/"+id+"?username=bob", ""), 400, errcode.Invalid, "username")
	a.as(key, func() { a.must("GET", "/v1/queues", "") })
}

// storeOwnedKey proposes the command with which earlier releases have created a key that a user owns.
func (a *testAPI) storeOwnedKey(owner, name string) (id, key string) {
	a.t.Helper()
	n := a.server.node.(*stateNode)
	u := n.fsm.Query(&fsmpb.Query{Op: &fsmpb.Query_GetUser{GetUser: &fsmpb.GetUser{Name: owner}}}).GetUser()
	key, hash, hint := auth.NewAPIKey()
	result, err := n.Propose(a.t.Context(), &fsmpb.Command{
		Principal: &fsmpb.Principal{Name: u.Name, User: u.Id, Version: u.Version},
		Op:        &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{Name: name, Hash: hash, Hint: hint}},
	})
	if err != nil {
		a.t.Fatal(err)
	}
	return api.FormatID(result.GetApiKey().GetId()), key
}

func TestStoredKeyWithAnOwnerKeepsWorking(t *testing.T) {
	a := newStateAPI(t)
	a.server.registration = RegistrationClosed
	other, _ := a.createKey("other")
	bob := a.user("bob", "look q")
	id, key := a.storeOwnedKey("bob", "own")
	spare, _ := a.storeOwnedKey("bob", "spare")

	a.as(bob, func() {
		a.expect("DELETE", keysPath+"/"+spare, "", 204, "")
		a.expectError(a.do("DELETE", keysPath+"/"+other, ""), 404, errcode.APIKeyNotFound)
		a.expectError(a.do("GET", keysPath+"?created_by=admin", ""), 403, errcode.Forbidden)
		own := a.must("GET", keysPath, "").body
		if strings.Count(own, `"id"`) != 1 || !strings.Contains(own, `"can":["look q"]`) || !strings.Contains(own, `"owner":"bob"`) {
			t.Errorf("bob sees %s", own)
		}
	})
	a.expectError(a.do("PATCH", keysPath+"/"+id, `{"can":["look *"]}`), 400, errcode.Invalid)

	a.must("PATCH", "/v1/auth/users/bob", `{"can":["admin"]}`)
	a.as(key, func() {
		a.expect("GET", "/v1/auth/me", "", 200, fmt.Sprintf(`{"api_key":"own","api_key_id":%q,"can":["manage *"]}`, id))
		a.expectError(a.do("POST", keysPath, `{"name":"more","can":["look *"]}`), 403, errcode.Forbidden)
	})
	a.must("DELETE", "/v1/auth/users/bob", "")
	a.user("bob")
	a.as(key, func() { a.expectError(a.do("GET", "/v1/queues", ""), 401, errcode.Unauthenticated) }) // the node has cached it
}
