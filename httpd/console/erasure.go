package console

import (
	"encoding/json/v2"
	"fmt"
	"net/http"
	"strings"
	"time"
)

const (
	shownKept   = 5               // items that the dialog names if an erasure has kept some
	erasureTime = 3 * time.Second // after which a confirmation begins no further request
)

// eraseGroup deletes the jobs and customer schedules of a group. A long erasure stops after
// erasureTime, and its dialog carries the cursor and the totals to the next confirmation.
func eraseGroup(a *action) error {
	group := a.in.Get("group")
	erase := func() call {
		body := object{"group": group}
		if a.in.Has("after") {
			body["after"] = a.in.Get("after")
		}
		return call{method: http.MethodPost, path: "/v1/erasures", body: body, command: []string{"erase", "--group", group}}
	}
	a.Title, a.Button, a.Cancel = "Erase the group "+group+"?", "Erase "+group, "Keep it"
	a.Text = "This deletes the group's customer schedules, open jobs and finished jobs in all queues. Nobody can bring them back."
	a.Danger, a.Confirm, a.calls = true, "erase", []call{erase()}
	a.next = searchLink("group", ":", group)
	began := time.Now()
	a.finished = func(got *reply) {
		for a.addErased(got) {
			if time.Since(began) >= erasureTime {
				a.Problem = "The erasure is not finished. So far, it has deleted " + a.erased() + ". Confirm again to continue."
				return
			}
			got = a.page.call(erase())
		}
	}
	return nil
}

// addErased adds a response to the totals, and reports whether the erasure needs another request.
func (a *action) addErased(got *reply) (more bool) {
	var page struct {
		Jobs      uint64 `json:"jobs"`
		Schedules uint64 `json:"schedules"`
		Next      string `json:"next"`
		Kept      []struct {
			Queue  string `json:"queue"`
			ID     string `json:"id"`
			Reason string `json:"reason"`
		} `json:"kept"`
	}
	if got.status != http.StatusOK || json.Unmarshal(got.body.Bytes(), &page) != nil {
		a.Problem, a.Request = got.problem()+" The erasure is not finished. Confirm again to continue.", got.RequestID
		return false
	}
	for name, n := range map[string]uint64{"jobs": page.Jobs, "schedules": page.Schedules, "kept": uint64(len(page.Kept))} {
		a.in.Set(name, fmt.Sprint(whole(a.in.Get(name))+n))
	}
	for _, kept := range first(max(0, shownKept-len(a.in["reason"])), page.Kept) {
		a.in.Add("reason", strings.TrimSpace(kept.Queue+" "+kept.ID)+": "+kept.Reason)
	}
	a.in.Set("after", page.Next)
	a.done.Text = "Erased " + a.erased()
	if page.Next == "" && a.in.Has("reason") {
		a.Title, a.Text, a.Button, a.Confirm, a.Cancel = "The erasure is incomplete", a.done.Text+".", "", "", "Close"
		a.Problem, a.Details = "It had to leave "+count(whole(a.in.Get("kept")), "item")+", including:", a.in["reason"]
	}
	return page.Next != ""
}

func (a *action) erased() string {
	return count(whole(a.in.Get("jobs")), "job") + " and " + count(whole(a.in.Get("schedules")), "schedule")
}
