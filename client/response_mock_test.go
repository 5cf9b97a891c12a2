package client

import (
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"testing"
)

func TestMockNeedsOnlyTheCode(t *testing.T) {
	page, err := os.ReadFile("../docs/errors.md")
	rows := regexp.MustCompile("(?m)^\\| (\\d{3}) \\| `(\\w+)`").FindAllStringSubmatch(string(page), -1)
	if err != nil || len(rows) < 50 {
		t.Fatalf("%d codes: %v", len(rows), err)
	}
	for _, row := range rows {
		status, _ := strconv.Atoi(row[1])
		for format, want := range map[string]string{
			`{"code":%q}`:                     row[2],
			`{"code":%q,"detail":"No."}`:      row[2],
			`{"code":%q,"message":"Log in."}`: CodeBadResponse,
		} {
			body := fmt.Sprintf(format, row[2])
			if row[2] == "not_found" {
				want = CodeBadResponse
			}
			if e := new(Client).failure(nil, &http.Response{StatusCode: status}, []byte(body)); e.Code != want {
				t.Errorf("%d %s: %v", status, body, e)
			}
		}
	}
}

func TestGatewayOfARealNodeIsNoMock(t *testing.T) {
	var status int
	var body string
	node := newFakeNode(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Request-Id", "1")
		says(status, body)(w, r)
	})
	c := newTestClient(t, node.URL)
	for _, step := range []struct {
		status     int
		body, code string
	}{
		{200, "", CodeBadResponse},
		{204, "", ""},
		{200, "", CodeBadResponse},
		{403, `{"code":"forbidden","detail":"Ask the gateway."}`, CodeBadResponse},
		{404, `{"code":"queue_not_found"}`, CodeQueueNotFound},
	} {
		status, body = step.status, step.body
		err := c.DeleteQueue(t.Context(), "q")
		if !hasCode(err, step.code) && (err != nil || step.code != "") {
			t.Errorf("%+v: %v", step, err)
		}
	}
}
