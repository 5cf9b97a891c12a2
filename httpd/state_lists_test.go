package httpd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
)

// laggingNode has an older state than the leader.
type laggingNode struct {
	*stateNode
	behind *stateNode
}

func (n *laggingNode) ReadStale(q *fsmpb.Query) (*fsmpb.QueryResult, error) {
	return n.behind.ReadStale(q)
}

// follow follows the Link headers of a list and returns the items of each page, joined by key.
func (a *testAPI) follow(path, field, key string) (pages []string) {
	a.t.Helper()
	for path != "" {
		r := a.must("GET", path, "")
		var names []string
		for _, item := range r.fields[field].([]any) {
			names = append(names, item.(map[string]any)[key].(string))
		}
		pages = append(pages, strings.Join(names, " "))
		path = ""
		if link := r.header.Get("Link"); link != "" {
			target, whole := strings.CutSuffix(link, `>; rel="next"`)
			var begins bool
			if path, begins = strings.CutPrefix(target, "<"); !whole || !begins || len(pages) > 20 {
				a.t.Fatalf("Link: %s after %d pages", link, len(pages))
			}
		}
	}
	return pages
}

func TestPages(t *testing.T) {
	a := newStateAPI(t)
	for _, name := range []string{"b", "d", "a", "e", "c"} {
		a.must("POST", "/v1/queues", `{"name":"`+name+`"}`)
		a.must("POST", "/v1/auth/api-keys", `{"can":["manage *"],"name":"`+name+`"}`)
		a.user("u+ &" + name)
		a.must("POST", "/v1/cluster/join-tokens", "")
	}
	for _, c := range []struct {
		path, field, key string
		want             []string
	}{
		{"/v1/queues", "queues", "name", []string{"a b c d e"}},
		{"/v1/queues?limit=2", "queues", "name", []string{"a b", "c d", "e"}},
		{"/v1/queues?limit=5", "queues", "name", []string{"a b c d e"}},
		{"/v1/queues?after=b", "queues", "name", []string{"c d e"}},
		{"/v1/queues?after=bb&limit=2&consistency=stale", "queues", "name", []string{"c d", "e"}},
		{"/v1/queues?after=z&limit=1", "queues", "name", []string{""}},
		{"/v1/auth/api-keys?limit=4", "api_keys", "name", []string{"b d a e", "c"}},
		{"/v1/auth/api-keys?limit=4&created_by=admin", "api_keys", "name", []string{"b d a e", "c"}},
		{"/v1/auth/users?limit=4", "users", "username", []string{"admin u+ &a u+ &b u+ &c", "u+ &d u+ &e"}},
	} {
		if got := a.follow(c.path, c.field, c.key); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.path, got, c.want)
		}
	}
	all := a.follow("/v1/cluster/join-tokens", "join_tokens", "id")
	if got := a.follow("/v1/cluster/join-tokens?limit=2", "join_tokens", "id"); strings.Join(got, " ") != all[0] || len(got) != 3 {
		t.Errorf("join tokens: %q, want %q in pages", got, all)
	}
	next := a.must("GET", "/v1/queues?limit=2&consistency=stale", "").header.Get("Link")
	if want := `</v1/queues?after=b&consistency=stale&limit=2>; rel="next"`; next != want {
		t.Errorf("Link %s, want %s", next, want)
	}
}

// Without a limit, the response has all items, even if they need several queries.
func TestListsWithoutALimit(t *testing.T) {
	a := newStateAPI(t)
	for i := range api.MaxPage + 1 {
		result, err := a.server.node.(auth.Cluster).Propose(t.Context(), &fsmpb.Command{
			Principal: &fsmpb.Principal{Name: "admin", User: 1, Version: 1},
			Op:        &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: fmt.Sprintf("q%04d", i), Settings: &fsmpb.QueueSettings{}}},
		})
		if err != nil || result.GetError() != nil {
			t.Fatal(err, result.GetError())
		}
	}
	r := a.must("GET", "/v1/queues", "")
	if n := len(r.fields["queues"].([]any)); n != api.MaxPage+1 || r.header.Get("Link") != "" {
		t.Errorf("%d queues, Link %q", n, r.header.Get("Link"))
	}
	first := a.must("GET", "/v1/queues?limit=1000", "")
	if n := len(first.fields["queues"].([]any)); n != api.MaxPage || first.header.Get("Link") == "" {
		t.Errorf("%d queues in a page, Link %q", n, first.header.Get("Link"))
	}
}

func TestParametersAreChecked(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	for _, path := range []string{"/v1/queues", "/v1/auth/api-keys", "/v1/auth/users", "/v1/cluster/join-tokens", "/v1/audit"} {
		for query, want := range map[string]string{
			"limit=0":                           "limit must be a whole number from 1 to 1000.",
			"limit=1001":                        "limit must be a whole number from 1 to 1000.",
			"limit=":                            "limit must be a whole number from 1 to 1000.",
			"limit=-1":                          "limit must be a whole number from 1 to 1000.",
			"limit=99999999999":                 "limit must be a whole number from 1 to 1000.",
			"limit=1&limit=2":                   "limit must be given only once.",
			"Limit=1":                           `"Limit" is not a parameter of this request; it has limit, after, consistency`,
			"a%0Ab=1":                           `"a\nb" is not a parameter`,
			"after=%ff":                         "after must be valid UTF-8.",
			"limit=%zz":                         "can't be read",
			"a;b":                               "can't be read",
			"consistency=":                      "consistency must be linearizable (the default) or stale",
			"consistency=Stale":                 "consistency must be linearizable (the default) or stale",
			"after=" + strings.Repeat("a", 300): "after must be",
		} {
			if r := a.expectError(a.do("GET", path+"?"+query, ""), 400, errcode.Invalid); !strings.Contains(r.text("detail"), want) {
				t.Errorf("%s?%s: %s, want %q", path, query, r.body, want)
			}
		}
	}
	a.expectError(a.do("GET", "/v1/auth/api-keys?after=x", ""), 400, errcode.Invalid)
	a.expectError(a.do("GET", "/v1/audit?after=x", ""), 400, errcode.Invalid)
	a.expectError(a.do("GET", "/v1/queues/q?consistancy=stale", ""), 400, errcode.Invalid)
	a.must("GET", "/v1/queues?after=%00", "")
	a.must("POST", "/v1/queue/q?x=y", testSend) // the original API ignores parameters
}

// Stale reads show the state of this node.
func TestStaleReadsNeedNoLeader(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"q"}`)
	paths := []string{"/v1/queues", "/v1/queues/q", "/v1/auth/api-keys", "/v1/auth/users", "/v1/cluster/join-tokens", "/v1/audit"}
	a.node.err = errNoLeader
	for _, path := range paths {
		a.expectError(a.do("GET", path, ""), 503, cluster.CodeNoLeader)
		a.expectError(a.do("GET", path+"?consistency=linearizable", ""), 503, cluster.CodeNoLeader)
		a.must("GET", path+"?consistency=stale", "")
	}
	a.node.staleErr = errNoLeader
	for _, path := range paths {
		a.expectError(a.do("GET", path+"?consistency=stale", ""), 503, cluster.CodeNoLeader)
	}

	lagging := newStateAPI(t)
	lagging.use(&laggingNode{lagging.server.node.(*stateNode), newStateAPI(t).server.node.(*stateNode)})
	lagging.must("POST", "/v1/queues", `{"name":"q"}`)
	lagging.must("GET", "/v1/queues/q", "")
	lagging.expectError(lagging.do("GET", "/v1/queues/q?consistency=stale", ""), 404, errcode.QueueNotFound)
	lagging.expect("GET", "/v1/queues?consistency=stale", "", 200, `{"queues":[]}`)
}
