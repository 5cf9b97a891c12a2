//go:build system

package deploy

import (
	"encoding/json/v2"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/fixture"
)

// TestSystemProxyServesTheOriginalAPI sends every request of the original API document through HAProxy to three nodes with the
// settings of deploy/compose.yaml. A client that was written with this document alone must work.
func TestSystemProxyServesTheOriginalAPI(t *testing.T) {
	t.Parallel()
	c, p := startProxied(t)
	compose := fixture.Documents[struct {
		Services map[string]struct{ Command []string }
	}](t, "deploy/compose.yaml")[0]
	for _, flag := range []string{"--registration=open", "--plain-http"} { // startCluster sets them, too
		if !slices.Contains(compose.Services["n1"].Command, flag) {
			t.Errorf("deploy/compose.yaml lacks %s", flag)
		}
	}
	// The document deletes the queue and the user before it uses them.
	last := []string{"DELETE /v1/queues/queue_name", "POST /v1/auth/change-password", "POST /v1/auth/delete"}
	_, examples, _ := strings.Cut(fixture.RepositoryFile(t, "httpd/testdata/api-v1.txt"), "\n\n")
	requests := slices.Collect(slices.Chunk(strings.Split(examples, "\n"), 5)) // request, its body, status, response, empty line
	slices.SortStableFunc(requests, func(a, b []string) int { return slices.Index(last, a[0]) - slices.Index(last, b[0]) })
	d := &documentedClient{t: t, url: p.URL(), values: map[string]string{"old_password": "your_password"}}
	for _, lines := range requests {
		if lines[0] == "POST /v1/auth/delete" {
			d.values["password"] = "new_password"
		}
		d.do(lines)
	}
	c.MustWaitVoters(3)
}

// documentedClient replaces the example values of the document with those of earlier responses.
type documentedClient struct {
	t      *testing.T
	url    string
	values map[string]string // by the name of the field
}

// do sends a request and compares the status and the form of the response with the document.
func (d *documentedClient) do(lines []string) {
	d.t.Helper()
	method, path, _ := strings.Cut(lines[0], " ")
	body := lines[1]
	for name, value := range d.values {
		field := regexp.MustCompile(`"` + name + `": "[^"]*"`)
		body = field.ReplaceAllLiteralString(body, fmt.Sprintf(`"%s": %q`, name, value))
	}
	request, err := http.NewRequestWithContext(d.t.Context(), method, d.url+path, strings.NewReader(body))
	must(d.t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Authorization", "Bearer "+d.values["access_token"])
	response, err := http.DefaultClient.Do(request)
	must(d.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	must(d.t, err)
	if strconv.Itoa(response.StatusCode) != lines[2] {
		d.t.Fatalf("%s: status %d, want %s: %s", lines[0], response.StatusCode, lines[2], got)
	}
	if lines[3] == "" {
		return
	}
	var want, have any
	must(d.t, json.Unmarshal([]byte(lines[3]), &want))
	must(d.t, json.Unmarshal(got, &have))
	if err := d.compare("", want, have); err != nil {
		d.t.Errorf("%s: %v in %s", lines[0], err, got)
	}
}

// compare checks that two values have the same form, and remembers texts that later requests need.
func (d *documentedClient) compare(name string, want, have any) error {
	switch want := want.(type) {
	case map[string]any:
		fields, _ := have.(map[string]any)
		if len(fields) != len(want) {
			return fmt.Errorf("%d fields instead of %d", len(fields), len(want))
		}
		for key, value := range want {
			if err := d.compare(key, value, fields[key]); err != nil {
				return err
			}
		}
	case []any:
		list, _ := have.([]any)
		if len(list) != len(want) {
			return fmt.Errorf("%s has %d items instead of %d", name, len(list), len(want))
		}
		for i := range want {
			if err := d.compare(name, want[i], list[i]); err != nil {
				return err
			}
		}
	case string:
		text, ok := have.(string)
		switch {
		case !ok || text == "":
			return fmt.Errorf("%s is %v", name, have)
		case strings.HasSuffix(name, "_token") || name == "MessageId" || name == "ReceiptHandle":
			d.values[name] = text
		case text != want:
			return fmt.Errorf("%s is %q instead of %q", name, text, want)
		}
	case float64:
		if got, ok := have.(float64); !ok || name != "message_count" && got != want {
			return fmt.Errorf("%s is %v instead of %v", name, have, want)
		}
	}
	return nil
}
