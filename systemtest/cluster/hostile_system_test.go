//go:build system

package cluster

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// TestSystemAllNodesRejectADeletedUser deletes a user and an API key. All nodes must reject their
// credentials at once.
func TestSystemAllNodesRejectADeletedUser(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3)
	c.MustCreateQueue("jobs", 0)
	var ended []string
	const account = `{"username":"mallory","password":"` + harness.AdminPassword + `"}`
	for round, deletedAt := range c.Members {
		call(t, c.Members[0], 200, "", "POST", "/v1/auth/register", account)
		call(t, c.Members[0], 200, c.Token(), "PATCH", "/v1/auth/users/mallory", `{"can":["manage *"]}`)
		tokens := call(t, c.Members[1], 200, "", "POST", "/v1/auth/login", account)
		access, refresh := tokens["access_token"].(string), tokens["refresh_token"].(string)
		created := call(t, c.Members[2], 201, c.Token(), "POST", "/v1/auth/api-keys", `{"name":"worker","can":["manage *"]}`)
		key, keyID := created["key"].(string), created["id"].(string)
		for _, n := range c.Members {
			for _, credential := range []string{access, key} {
				call(t, n, 200, credential, "GET", "/v1/queues", "")
				call(t, n, 200, credential, "POST", "/v1/queue/jobs", `{"Action":"SendMessage","MessageBody":"x"}`)
			}
		}
		for _, old := range ended { // a user of the same name is another one
			call(t, c.Members[round], 401, old, "GET", "/v1/queues", "")
		}
		call(t, deletedAt, 200, "", "POST", "/v1/auth/delete", account)
		call(t, deletedAt, 204, c.Token(), "DELETE", "/v1/auth/api-keys/"+keyID, "")
		ended = append(ended, access, key)
		for i := range c.Members {
			n := c.Members[(round+i+1)%len(c.Members)] // others first
			for _, credential := range []string{access, key} {
				call(t, n, 401, credential, "GET", "/v1/queues", "")
				call(t, n, 401, credential, "POST", "/v1/queue/jobs", `{"Action":"SendMessage","MessageBody":"x"}`)
				call(t, n, 401, credential, "POST", "/v1/queue/jobs", `{"Action":"ReceiveMessage"}`)
			}
			call(t, n, 401, "", "POST", "/v1/auth/refresh", fmt.Sprintf(`{"refresh_token":%q}`, refresh))
			call(t, n, 401, "", "POST", "/v1/auth/login", account)
		}
	}
}

// call sends one request to one node and checks its status. It does not retry.
func call(t *testing.T, n *harness.Node, want int, credential, method, path, body string) (fields map[string]any) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, n.URL()+path, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	if credential != "" {
		r.Header.Set("Authorization", "Bearer "+credential)
	}
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatalf("%s %s on %s: %v", method, path, n.Name, err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	if response.StatusCode != want {
		t.Fatalf("%s %s on %s: %d %s, want %d", method, path, n.Name, response.StatusCode, text, want)
	}
	if want == http.StatusNoContent {
		return nil
	}
	if err := json.Unmarshal(text, &fields); err != nil {
		t.Fatalf("%s %s on %s: %s: %v", method, path, n.Name, text, err)
	}
	return fields
}
