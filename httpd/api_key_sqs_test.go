package httpd

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
)

// signedWith sends an SQS request with the credential that follows from a created key.
func (a *testAPI) signedWith(created reply, form string) reply {
	a.t.Helper()
	id, err := strconv.ParseUint(created.text("id"), 10, 64)
	hash, ok := auth.HashAPIKey(created.text("key"))
	if err != nil || !ok {
		a.t.Fatalf("no key in %s", created.body)
	}
	accessKeyID, secret := auth.AccessKey(id, hash)
	date := a.node.Now().UTC().Format("20060102T150405Z")
	scope := date[:8] + "/local/sqs/aws4_request"
	canonical := fmt.Sprintf("POST\n/\n\nhost:example.com\nx-amz-date:%s\n\nhost;x-amz-date\n%x", date, sha256.Sum256([]byte(form)))
	signature := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope, "/"), fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256([]byte(canonical)))) {
		h := hmac.New(sha256.New, signature)
		h.Write([]byte(part))
		signature = h.Sum(nil)
	}
	r := httptest.NewRequest("POST", "/", strings.NewReader(form))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("X-Amz-Date", date)
	r.Header.Set("Authorization", fmt.Sprintf("AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=host;x-amz-date, Signature=%x", accessKeyID, scope, signature))
	defer func(before bool) { a.undocumented = before }(a.undocumented)
	a.undocumented = true
	return a.send(r)
}

const (
	sqsSend = "Action=SendMessage&MessageBody=x&QueueUrl=http://example.com/000000000000/q"
	sqsList = "Action=ListQueues"
)

func (a *testAPI) expectNoSQS(created reply, form string) {
	a.t.Helper()
	if r := a.signedWith(created, form); r.status != 403 || !strings.Contains(r.body, "InvalidClientTokenId") {
		a.t.Errorf("%s: %d %s, want 403 InvalidClientTokenId", form, r.status, r.body)
	}
}

// A key without SQS must reject the credential that can be computed from its hash.
func TestKeysWithoutSQS(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	created := a.wantIn("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"k"}`, 201, `"sqs":false`)
	if strings.Contains(created.body, "access_key") {
		t.Errorf("the key has a credential: %s", created.body)
	}
	a.as(created.text("key"), func() { a.must("POST", "/v1/queue/q", testSend) }) // the node now knows its hash
	a.expectNoSQS(created, sqsSend)
	a.expectNoSQS(created, sqsList)
	a.expectStored("q", 1)
	a.wantIn("GET", "/v1/auth/api-keys", "", 200, `"sqs":false`)
	a.expectError(a.do("PATCH", "/v1/auth/api-keys/"+created.text("id"), `{"sqs":true}`), 400, errcode.Invalid)
	a.expectError(a.do("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"k","SQS":false}`), 400, errcode.Invalid)
}

func TestSwitchingSQSOffWorksAtOnce(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, form := range []string{sqsSend, sqsList, "Action=ReceiveMessage&QueueUrl=http://example.com/000000000000/q"} {
		created := a.wantIn("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"k","sqs":true}`, 201, `"sqs":true`, "secret_access_key")
		path := "/v1/auth/api-keys/" + created.text("id")
		a.wantIn("PATCH", path, `{"expires_in_days":9}`, 200, `"sqs":true`)
		if r := a.signedWith(created, form); r.status != 200 { // fills the caches
			t.Fatalf("%s: %d %s", form, r.status, r.body)
		}
		<-a.server.node.(*stateNode).used
		a.wantIn("PATCH", path, `{"sqs":false}`, 200, `"sqs":false`)
		a.expectNoSQS(created, form)
		a.as(created.text("key"), func() { a.must("GET", "/v1/queues/q", "") })
		<-a.server.node.(*stateNode).used

		entries := a.server.node.(*stateNode).index
		a.expectNoSQS(created, form)
		if a.server.node.(*stateNode).index != entries {
			t.Errorf("%s: a credential that the node knows as revoked has reached the log", form)
		}
	}
	a.expectStored("q", 1)
}
