package client_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

// Without the header FastQueue-Features, a node delivers jobs as version 0.4 does.
func sceneOfAnOldCluster(t *testing.T) *stepScene {
	if testing.Short() {
		t.Skip("runs a node")
	}
	address, key := exampleNode()
	node := httputil.NewSingleHostReverseProxy(checked(url.Parse(address)))
	newField := regexp.MustCompile(`"(Try|Postpone|UnreadSignals|Stoppable|OtherNames|Restart|Send)"|"Wait".*"Progress"`)
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the node rejects a part of a request
		if newField.Match(body) {
			t.Errorf("the worker has sent %s", body)
		}
		r.Body = io.NopCloser(strings.NewReader(string(body)))
		r.Header.Del("FastQueue-Features")
		node.ServeHTTP(w, r)
	}))
	t.Cleanup(old.Close)
	s := &stepScene{T: t, logLines: collectLog(t)}
	s.c = checked(client.New(client.Config{URLs: []string{old.URL}, APIKey: key, Protocol: client.OnlyHTTP}))
	t.Cleanup(s.c.Close)
	s.queue = s.create(client.QueueSettings{})
	s.id = s.send(s.queue)
	return s
}

func TestStepsSendNothingNewToAnOldCluster(t *testing.T) {
	s := sceneOfAnOldCluster(t)
	s.signal("unread")
	children, tries := s.create(client.QueueSettings{}), 0
	s.work(children, client.WorkerOptions{}, echo)
	stop := s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		if len(d.Failures) == 0 {
			return errOutage
		}
		check(d.SetProgress("paying"))
		_ = d.Do(ctx, "pay", func(context.Context) error { tries++; return errDeclined }, client.Attempts(3))
		return callWith(children, "1", "1")(ctx, d)
	})
	s.ends(client.Done, "[1]")
	stop()
	wantEqual(t, "tries after a failure of the job", tries, 2)
}

func TestWorkflowCallsAwaitTheUpgrade(t *testing.T) {
	for feature, job := range map[string]handler{
		"a wait for several signals": choose(1),
		"OnRollback and Commit": func(ctx context.Context, d client.Delivery) error {
			return d.Do(ctx, "ship", nothing, client.Commit())
		},
		"a restart": func(ctx context.Context, d client.Delivery) error { return d.Restart(ctx, "2") },
		"the timeout of a call": func(ctx context.Context, d client.Delivery) error {
			return errorOf(client.CallWithin[any](ctx, d, "ship", "q", client.Message{Body: "1"}, time.Hour))
		},
	} {
		s := sceneOfAnOldCluster(t)
		check(s.c.Work(t.Context(), s.queue, client.WorkerOptions{Limit: 1}, job))
		wantEqual(t, feature, s.logged("too old for "+feature), 1)
		m := s.job()
		wantEqual(t, feature, fmt.Sprintln(m.State, m.Waiting, m.Failures), "delayed <nil> []\n")
	}
	s := sceneOfAnOldCluster(t)
	s.work(s.queue, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		return d.Do(ctx, "ask", sending(d, s.queue, "a"))
	})
	s.ends(client.Dead, "too old")
	wantEqual(t, "entries", len(s.job().Steps), 0)
}

func TestOnceIsTooNewForAnOldNode(t *testing.T) {
	old := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusBadRequest)
		fmt.Fprint(w, `{"code":"invalid","request_id":"1","detail":"IfExists must be ignore, replace or update."}`)
	}))
	defer old.Close()
	c := checked(client.New(client.Config{URLs: []string{old.URL}, Token: "token", Protocol: client.OnlyHTTP}))
	defer c.Close()
	_, err := c.Send(t.Context(), "q", client.Message{Body: "1", Key: "k", IfExists: client.IfExistsOnce})
	wantEqual(t, fmt.Sprint(err), strings.Contains(fmt.Sprint(err), client.CodeUpgradeUnfinished), true)
}
