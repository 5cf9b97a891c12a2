package httpd

import (
	"context"
	"net/netip"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/rights"
)

const bobsPassword = "correct horse"

// bobsHash is created only once, because that takes long.
var bobsHash = sync.OnceValues(func() (string, error) { return auth.NewHasher().Hash(context.Background(), netip.Addr{}, bobsPassword) })

// newPermissionAPI returns a closed node with the user bob (ID 2), an API key (3), the queues q (4) and p (5), a task (6),
// a schedule (q) and a set (q) of q, a join token and a received message with the deduplication key k in q.
func newPermissionAPI(t *testing.T) (*testAPI, *strings.Replacer) {
	t.Helper()
	a := newStateAPI(t)
	a.undocumented = true
	a.server.registration = RegistrationClosed
	a.node.members = []string{"n1", "n2"}
	hash, err := bobsHash()
	if err != nil {
		t.Fatal(err)
	}
	a.propose(&fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{Name: "bob", PasswordHash: hash}}})
	a.keyWith("look *")
	for _, name := range []string{"q", "p"} {
		a.must("POST", "/v1/queues", `{"name":"`+name+`","max_schedules":9}`)
	}
	a.propose(&fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: &fsmpb.JoinKey{Id: "j", Key: []byte("key")}}}})
	if task := a.must("POST", "/v1/queue/q", `{"Action":"DeleteMessage","Filter":{"State":"any"}}`).text("TaskId"); task != "6" {
		t.Fatalf("the task has the ID %s", task)
	}
	a.must("POST", "/v1/schedules", `{"name":"q","cron":"0 0 * * *","queue":"q","message":{"MessageBody":"a"}}`)
	a.must("POST", "/v1/sets", `{"name":"q","queue":"q"}`)
	id := a.must("POST", "/v1/queue/q", `{"Action":"SendMessage","MessageBody":"a","MessageDeduplicationId":"k"}`).text("MessageId")
	received := handle(t, a.must("POST", "/v1/queue/q", `{"Action":"ReceiveMessage"}`))
	family := a.propose(&fsmpb.Command{Op: &fsmpb.Command_Login{Login: &fsmpb.Login{User: &fsmpb.Principal{User: 2, Version: 1}}}}).GetFamily()
	keys := signingKeys(a.node.leader)
	refresh, err := auth.SignRefresh(keys[len(keys)-1], auth.Claims{Name: "bob", User: 2, Version: 1, Family: family.Id, Generation: 1}, a.node.now.UnixMilli(), time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	a.must("PUT", "/v1/auth/issuers/q", `{"url":"https://issuer.invalid","audience":"a","rules":[]}`)
	a.must("PATCH", "/v1/quotas/q", `{}`)
	return a, strings.NewReplacer("{id}", id, "{handle}", received, "{refresh}", refresh, "{password}", bobsPassword)
}

// propose applies a command of the admin.
func (a *testAPI) propose(c *fsmpb.Command) *fsmpb.Result {
	a.t.Helper()
	c.Principal = &fsmpb.Principal{Name: "admin", User: 1, Version: 1}
	result, err := a.server.node.(auth.Cluster).Propose(a.t.Context(), c)
	if err != nil {
		a.t.Fatal(err)
	}
	return result
}

// keyWith creates an API key with some rights and returns its text.
func (a *testAPI) keyWith(rights ...string) string {
	a.t.Helper()
	text, hash, hint := auth.NewAPIKey()
	create := &fsmpb.CreateAPIKey{Name: "k", Hash: hash, Hint: hint, Can: a.rights(rights)}
	a.propose(&fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: create}})
	return text
}

func (a *testAPI) rights(texts []string) (can []*fsmpb.Right) {
	a.t.Helper()
	for _, text := range texts {
		r, ok := rights.Parse(text)
		if !ok {
			a.t.Fatalf("%q is no right", text)
		}
		can = append(can, r)
	}
	return can
}
