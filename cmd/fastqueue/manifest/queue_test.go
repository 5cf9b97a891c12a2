package manifest

import (
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"reflect"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestPruneKeepsDeadLetterQueuesWhenAMessageArrives(t *testing.T) {
	pruneBusyQueue(t, "queue_not_empty")
}

func TestPruneKeepsAQueueThatIsNeededAfterThePlan(t *testing.T) {
	pruneBusyQueue(t, "queue_in_use")
}

func TestPruneKeepsTheTargetOfATask(t *testing.T) {
	list, err := objects(func(yield func(client.QueueDetails, error) bool) {
		yield(client.QueueDetails{Queue: client.Queue{Name: "to"}, NeededBy: client.QueueNeeds{Tasks: 1}}, nil)
	})
	if err != nil {
		t.Fatal(err)
	}
	p := &planner{cluster: &cluster{can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}}}
	if got := p.reasonToKeep(list[0]); got != "a task moves messages to it" {
		t.Errorf("got the reason %q", got)
	}
}

// pruneBusyQueue prunes at a node that rejects one deletion with a code.
func pruneBusyQueue(t *testing.T, code string) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path.Base(path.Dir(r.URL.Path)) != "busy" || path.Base(r.URL.Path) != "if-unused" {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusConflict)
		_, _ = io.WriteString(w, `{"status": 409, "code": "`+code+`", "outcome": "not_applied"}`)
	}))
	defer node.Close()
	api, err := client.New(client.Config{URLs: []string{node.URL}, APIKey: "key"})
	if err != nil {
		t.Fatal(err)
	}
	defer api.Close()
	file, err := read("queues: []")
	if err != nil {
		t.Fatal(err)
	}
	c := &cluster{api: api, can: []*fsmpb.Right{{Verb: fsmpb.Verb_MANAGE, Pattern: "*"}},
		lists: map[*kind][]object{}, live: map[*kind]map[string][]object{queues: {}}}
	for _, names := range [][2]string{{"archive", ""}, {"failed", "archive"}, {"busy", "failed"}, {"idle", "idle.failed"}, {"idle.failed", ""}} {
		q := object{"name": names[0], "dead_letter_queue": names[1]}
		c.lists[queues], c.live[queues][names[0]] = append(c.lists[queues], q), []object{q}
	}
	p := &planner{cluster: c, File: file, Options: Options{Prune: true}}
	p.compare(queues)
	p.plan.Notes = nil
	slices.SortStableFunc(p.plan.steps, compareSteps)
	done, err := p.plan.Apply(t.Context())
	want := []Change{{"delete", "queue", "idle", nil}, {"delete", "queue", "idle.failed", nil}}
	if err != nil || !reflect.DeepEqual(done, want) || len(p.plan.Notes) != 3 {
		t.Errorf("got %v, the notes %q and the error %v", done, p.plan.Notes, err)
	}
}
