package console

import (
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"regexp"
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
	for form, want := range map[string]string{create: "", create + "&sqs=yes": `"sqs":true`, "do=revoke-key&key=7&only=sqs": `"sqs":false`} {
		if request, _ := confirm(t, form, `{}`); request == "" || regexp.MustCompile(`"sqs":\w+`).FindString(request) != want {
			t.Errorf("%s sends %s", form, request)
		}
	}
	if _, a := confirm(t, create, `{"key":"fqk_1"}`); a.Secret != "fqk_1" || a.MoreSecrets != nil {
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
