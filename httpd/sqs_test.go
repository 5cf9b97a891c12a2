package httpd

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// SQS clients can write with GET, and --sqs-any-key needs no signature. So a link in a web page must not delete a queue.
func TestWebPagesCannotUseSQS(t *testing.T) {
	a := newAPI(t)
	a.undocumented = true
	for site, want := range map[string]string{"cross-site": "another origin", "none": "MissingAuthenticationToken"} {
		r := httptest.NewRequest("GET", "/000000000000/q?Action=DeleteQueue", nil)
		r.Header.Set("Sec-Fetch-Site", site)
		if got := a.send(r); got.status != 403 || !strings.Contains(got.body, want) {
			t.Errorf("%s: %d %s, want 403 %s", site, got.status, got.body, want)
		}
	}
}

// An error that the client must repair is no reason for a retry.
func TestSQSClientsSeeErrorsOfTheNode(t *testing.T) {
	a := newAPI(t)
	a.undocumented = true
	r := httptest.NewRequest("POST", "/", strings.NewReader("Action=ListQueues"))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	r.Header.Set("Sec-Fetch-Site", "cross-site")
	if got := a.send(r); got.status != 403 || !strings.Contains(got.body, "<Type>Sender</Type>") || !strings.Contains(got.body, "another origin") {
		t.Errorf("%d %s, want 403 with the sender's fault and the reason", got.status, got.body)
	}
}

func TestQueueURLWithoutAnAction(t *testing.T) {
	a := newAPI(t)
	a.undocumented = true
	for _, method := range []string{"GET", "POST"} {
		if got := a.send(httptest.NewRequest(method, "/000000000000/q", nil)); got.status != 404 || !strings.HasPrefix(got.body, "<UnknownOperationException/>") {
			t.Errorf("%s: %d %s", method, got.status, got.body)
		}
		if got := a.send(httptest.NewRequest(method, "/000000000000/q?Action=PurgeQueue", nil)); !strings.Contains(got.body, "MissingAuthenticationToken") {
			t.Errorf("%s with an action: %d %s", method, got.status, got.body)
		}
	}
}
