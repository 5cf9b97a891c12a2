package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
)

// confirm carries out an action, and returns the body of its request to the API.
func confirm(t *testing.T, form, response string) (request string, a *action) {
	t.Helper()
	api := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			t.Error(err)
		}
		request = string(body)
		http.Error(w, response, http.StatusOK)
	})
	values, err := url.ParseQuery(form + "&confirmed=yes")
	if err != nil {
		t.Fatal(err)
	}
	p := &page{Request: &Request{HTTP: httptest.NewRequest("POST", Path, nil), API: api}, ctx: t.Context(), response: &Response{Header: http.Header{}}, Form: values}
	p.act()
	return request, p.Action
}

func TestKeysHaveSQSOnlyIfAsked(t *testing.T) {
	const create = "do=create-key&name=k&can=look+*"
	for _, c := range []struct {
		form string
		off  bool
	}{{create, true}, {create + "&sqs=yes", false}, {"do=revoke-key&key=7&only=sqs", true}} {
		if request, _ := confirm(t, c.form, `{}`); request == "" || strings.Contains(request, `"sqs":false`) != c.off {
			t.Errorf("%s sends %s", c.form, request)
		}
	}
	if _, a := confirm(t, create, `{"key":"fqk_1"}`); a.Secret != "FASTQUEUE_API_KEY=fqk_1" {
		t.Errorf("a key without SQS is shown as %q", a.Secret)
	}
}

func TestRunOfAScheduleShowsADuplicate(t *testing.T) {
	for response, want := range map[string]string{`{}`: "s has run", `{"Duplicate":true}`: "s sent nothing, because another message has its key"} {
		if _, a := confirm(t, "do=change-schedule&name=s&how=run", response); a.done.Text != want {
			t.Errorf("after %s: %q", response, a.done.Text)
		}
	}
}
