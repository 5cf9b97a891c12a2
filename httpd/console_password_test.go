package httpd

import (
	"net/http"
	"net/http/cookiejar"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/replica"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

const adasLogin = "username=ada&password=12345678"

// browserOfAda creates the user ada, and returns a browser that has logged in over HTTPS.
func (a *testAPI) browserOfAda(right string) *visitor {
	a.t.Helper()
	a.must("POST", "/v1/auth/register", `{"username":"ada","password":"12345678","can":["`+right+`"]}`)
	jar, _ := cookiejar.New(nil) // never fails
	v := &visitor{&loginProvider{testAPI: a}, jar, "192.0.2.1:1"}
	cookies := v.open("/console/login", adasLogin, 303, "/console").Result().Cookies()
	if len(cookies) != 1 || !cookies[0].Secure || !cookies[0].HttpOnly || cookies[0].SameSite != http.SameSiteStrictMode {
		a.t.Fatalf("a login over HTTPS sets the cookies %v", cookies)
	}
	v.open("/console", "", 200, "Log out")
	return v
}

func TestConsoleLoginOutlastsARestartOfAllNodes(t *testing.T) {
	a := newStateAPI(t)
	v := a.browserOfAda("look *")
	noLeader := replica.NotLeader("there is an election")
	for _, ownState := range []error{&errcode.Error{Code: errcode.Unauthenticated}, noLeader} { // it lacks the login, or is not open yet
		a.node.err, a.node.staleErr = noLeader, ownState
		if w := v.open("/console/queues", "", 503, "cannot check your login"); w.Header().Get("Refresh") == "" {
			t.Error("the page does not try again")
		}
		a.node.err = nil
		v.open("/console/queues", "", 200, "Log out")
	}
	a.node.staleErr, a.node.starting = nil, true
	v.open("/console/queues", "", 503, "cannot check your login")
	a.node.starting = false
	a.must("DELETE", "/v1/auth/users/ada", "")
	v.isAnonymous()
}

func TestScriptsEndNoConsoleLogin(t *testing.T) {
	a := newStateAPI(t)
	v := a.browserOfAda("look *")
	state := a.server.node.(*stateNode).fsm.View()
	ada := state.User("ada")
	state.Close()
	var first string
	for i := range limits.MaxLoginsPerUser + 1 {
		tokens, err := a.server.auth.Login(t.Context(), &fsmpb.Principal{Name: ada.Name, User: ada.Id, Version: ada.Version})
		if err != nil {
			t.Fatal(err)
		}
		if i == 0 {
			first = tokens.Access
		}
	}
	a.as(first, func() { a.expectError(a.do("GET", "/v1/queues", ""), 401, errcode.Unauthenticated) })
	v.open("/console", "", 200, "Log out")
}
