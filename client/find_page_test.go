package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"reflect"
	"slices"
	"strings"
	"testing"
)

// pagedNode responds with one page after the other, and records the query and body of each request.
func pagedNode(t *testing.T, pages ...string) (*Client, *[]string) {
	var requests []string
	n := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		requests = append(requests, r.URL.Query().Get("after")+string(body))
		says(200, pages[len(requests)-1])(w, r)
	}))
	t.Cleanup(n.Close)
	return newTestClient(t, n.URL), &requests
}

func TestJobsContinuesAfterAnEmptyPageAndIsLazy(t *testing.T) {
	first := `{"jobs":[],"next":"a&b"}`
	c, requests := pagedNode(t, first, `{"jobs":[{"MessageId":"1"}],"next":"c"}`, first, `{"jobs":[{"MessageId":"2"}]}`)
	jobs, ids := c.Jobs(t.Context(), Filter{Group: "c17"}), ""
	for range 2 {
		for job, err := range jobs {
			if err != nil {
				t.Fatal(err)
			}
			ids += job.MessageID
			break
		}
	}
	if ids != "12" || !slices.Equal(*requests, []string{"", "a&b", "", "a&b"}) {
		t.Errorf("got the jobs %s with the cursors %q", ids, *requests)
	}
}

func TestCountAddsUpItsPages(t *testing.T) {
	c, _ := pagedNode(t, `{"counts":{"a":{"ready":2}},"next":"x"}`, `{"counts":{},"next":"y"}`,
		`{"counts":{"a":{"ready":1,"dead":4},"b":{"done":8}},"more":true}`)
	want := Counts{Queues: map[string]map[State]int64{"a": {Ready: 3, Dead: 4}, "b": {Done: 8}}, Total: 15, More: true}
	if got, err := c.Count(t.Context(), Filter{Group: "c17"}); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestEraseReportsWhatAnEarlierPageHasKept(t *testing.T) {
	c, requests := pagedNode(t,
		`{"jobs":2,"schedules":1,"kept":[{"queue":"a","id":"7","reason":"Wait."}],"next":"x"}`,
		`{"jobs":3,"schedules":0,"kept":[]}`)
	got, err := c.Erase(t.Context(), "c17", "shop.")
	want := Erased{Jobs: 5, Schedules: 1, Kept: []NotErased{{Queue: "a", ID: "7", Reason: "Wait."}}}
	if !reflect.DeepEqual(got, want) || !hasCode(err, CodeErasureIncomplete) || !strings.Contains(err.Error(), "Wait.") {
		t.Errorf("got %+v, %v", got, err)
	}
	if last := (*requests)[1]; last != `{"group":"c17","prefix":"shop.","after":"x"}` {
		t.Errorf("the second request is %s", last)
	}
}

func TestForeignResponseIsNoEmptyResult(t *testing.T) {
	for name, request := range map[string]func(*Client) error{
		"jobs":  func(c *Client) error { return firstError(c.Jobs(t.Context(), Filter{Group: "c17"})) },
		"count": func(c *Client) error { _, err := c.Count(t.Context(), Filter{Group: "c17"}); return err },
		"erase": func(c *Client) error { _, err := c.Erase(t.Context(), "c17"); return err },
	} {
		if c, _ := pagedNode(t, "{}"); !hasCode(request(c), CodeBadResponse) {
			t.Errorf("%s accepts {}", name)
		}
	}
}

func TestEmptyValuesDoNotWidenASearch(t *testing.T) {
	c, requests := pagedNode(t)
	ctx, group := t.Context(), Filter{Group: "c17"}
	_, countError := c.Count(ctx, Filter{Attributes: map[string]Attribute{}})
	_, eraseError := c.Erase(ctx, "c17", "")
	for i, err := range []error{
		countError, eraseError,
		firstError(c.Jobs(ctx, Filter{Group: ""})),
		firstError(c.Jobs(ctx, Filter{Group: ""}, "shop.")),
		firstError(c.Jobs(ctx, group, "")),
		firstError(c.Jobs(ctx, group, "a", "b")),
		firstError(c.CustomerSchedules(ctx, "q", ScheduleID(""))),
		firstError(c.CustomerSchedules(ctx, "q", ScheduleGroup(""))),
		firstError(c.CustomerSchedules(ctx, "q", ScheduleGroup("a"), ScheduleGroup("b"))),
	} {
		if !hasCode(err, CodeInvalid) {
			t.Errorf("case %d: got %v", i, err)
		}
	}
	if len(*requests) > 0 {
		t.Errorf("sent %q", *requests)
	}
}

func firstError[T any](items func(func(T, error) bool)) error {
	for _, err := range items {
		return err
	}
	return nil
}
