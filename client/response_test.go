package client

import (
	"net/http"
	"testing"
)

func TestOnlyANodeEndsAWorkerOrALease(t *testing.T) {
	for _, status := range []int{200, 302, 400, 401, 403, 404} {
		for _, body := range []string{"<html>", `{"code":"forbidden","detail":"Ask the gateway."}`} {
			respond := says(status, body)
			c, _ := newVisited(t, Config{}, func(w http.ResponseWriter, r *http.Request) { respond(w, r) })
			send := func() error {
				_, err := c.Send(t.Context(), "q", Message{Body: "b"})
				return err
			}
			if err := send(); !isWrongAddress(err) || status == 404 && isFinal(err) {
				t.Errorf("%d %s at first: %#v, want a wrong address", status, body, err)
			}
			respond = says(404, `{"code":"queue_not_found","detail":"No.","request_id":"1"}`)
			if err := send(); !isFinal(err) {
				t.Errorf("%v does not end a worker", err)
			}
			respond = says(status, body)
			if err := send(); err == nil || isFinal(err) || isGone(err) || isUnfit(err) {
				t.Errorf("%d %s after a node: %#v, want an outage", status, body, err)
			}
		}
	}
}

func TestPageOfAProxyIsNoSuccess(t *testing.T) {
	c, _ := newVisited(t, Config{}, says(200, "<html>Log in</html>"))
	if err := c.DeleteQueue(t.Context(), "q"); OutcomeOf(err) != Unknown {
		t.Errorf("delete: %v, want the outcome unknown", err)
	}
}
