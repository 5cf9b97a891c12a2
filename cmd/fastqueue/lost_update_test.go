//go:build long

package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/cmd/fastqueue/cli"
)

// overtaker returns a function that lets another caller act between the reads of the next command and its first update.
func (f fieldTest) overtaker() func(rival func() error) {
	target, err := url.Parse(os.Getenv(cli.VariableName("url")))
	f.check(err)
	var next atomic.Pointer[func() error]
	proxy := httputil.NewSingleHostReverseProxy(target)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch || r.Method == http.MethodPut {
			if rival := next.Swap(nil); rival != nil {
				if err := (*rival)(); err != nil {
					f.Error(err)
				}
			}
		}
		proxy.ServeHTTP(w, r)
	}))
	f.Cleanup(server.Close)
	f.Setenv(cli.VariableName("url"), server.URL)
	return func(rival func() error) { next.Store(&rival) }
}

func errorOf(_ any, err error) error { return err }

func TestCommandsUndoNoChangeOfOthers(t *testing.T) {
	f := fieldTest{t, startFieldNode(t), "raced"}
	ctx, admins := t.Context(), admin.New(f.api)
	token, err := f.api.Token(ctx)
	must(t, err)
	t.Setenv(cli.APIKeyVariable, token)
	meanwhile := f.overtaker()

	// The second plan of apply names the value that the rival has written.
	f.out(f.applying(`{queues: [{name: $}], schedules: [{name: $, queue: $, cron: "0 3 * * *", message: {MessageBody: old}}]}`)...)
	meanwhile(func() error { return errorOf(f.api.UpdateQueue(ctx, f.name, client.QueueUpdate{Delay: new(int64(7))})) })
	f.wantSaid(f.applying("queues: [{name: $, delay: 9}]"), "delay: 7s -> 9s")

	meanwhile(func() error {
		return errorOf(f.api.UpdateSchedule(ctx, f.name, client.ScheduleUpdate{Cron: new("0 4 * * *")}))
	})
	f.wantSaid(f.applying(`schedules: [{name: $, queue: $, cron: "0 5 * * *", message: {MessageBody: old}}]`), `"0 4 * * *" -> "0 5 * * *"`)

	for _, file := range []string{"quotas: [{prefix: $, max_objects: 50}]", "quotas: [{prefix: $, max_objects: 60}]"} { // new, and then existing
		meanwhile(func() error {
			return errorOf(admins.SetQuota(ctx, f.name, admin.QuotaUpdate{MaxObjects: new(int64(40))}))
		})
		f.wantSaid(f.applying(file), "update quota raced", "max_objects: 40 ->")
	}
	for _, audience := range []string{"new", "existing"} {
		meanwhile(func() error {
			return errorOf(admins.SetIssuer(ctx, f.name, admin.IssuerSettings{URL: "http://127.0.0.1:1", Audience: "rival"}))
		})
		f.wantSaid(f.applying(`issuers: [{name: $, url: "http://127.0.0.1:1", rules: [], audience: `+audience+`}]`), `audience: "rival" ->`)
	}
	must(t, admins.Register(ctx, f.name, "a password of this test", "look a"))
	meanwhile(func() error { return admins.SetRights(ctx, f.name, []string{"look b"}) })
	f.wantSaid(f.applying(`users: [{username: $, can: ["look c"]}]`), `["look b"] -> ["look c"]`)

	key, err := admins.CreateAPIKey(ctx, f.name, []string{"look a"}, 0)
	must(t, err)
	meanwhile(func() error {
		return errorOf(admins.UpdateAPIKey(ctx, key.ID, admin.APIKeyUpdate{Can: []string{"look b"}}))
	})
	f.wantSaid(f.applying(`api_keys: [{name: $, can: ["look c"]}]`), `["look b"] -> ["look c"]`)

	const refusal = "has changed these settings"
	meanwhile(func() error {
		return errorOf(f.api.UpdateSchedule(ctx, f.name, client.ScheduleUpdate{Message: &client.Message{Body: "new"}}))
	})
	f.wantFailure(cli.ExitConflict, refusal, "schedule", "update", f.name, "--key", "k")
	if s, err := f.api.Schedule(ctx, f.name); err != nil || s.Message.Body != "new" {
		t.Errorf("got the schedule %+v, %v", s, err)
	}
	for _, prefix := range []string{f.name, f.name + ".inner"} {
		meanwhile(func() error {
			return errorOf(admins.SetQuota(ctx, prefix, admin.QuotaUpdate{MaxObjects: new(int64(70))}))
		})
		f.wantFailure(cli.ExitConflict, refusal, "quota", "set", prefix, "--full", "--keep-limits")
	}
	list, err := admins.Quotas(ctx)
	if err != nil || slices.ContainsFunc(list.Quotas, func(q admin.Quota) bool { return q.MaxObjects != 70 }) {
		t.Errorf("got the quotas %+v, %v", list, err)
	}

	q, err := f.api.Queue(ctx, f.name)
	must(t, err)
	f.out("queue", "update", f.name, "--delay", "1", "--if-version", q.Version)
	f.wantFailure(cli.ExitConflict, refusal, "queue", "update", f.name, "--delay", "2", "--if-version", q.Version)
}
