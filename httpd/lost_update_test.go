package httpd

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// racingNode lets a rival run between the read of a caller and its update.
type racingNode struct {
	*stateNode
	rival atomic.Pointer[func()]
}

func (n *racingNode) Propose(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	switch c.Op.(type) {
	case *fsmpb.Command_UpdateQueue, *fsmpb.Command_UpdateSchedule, *fsmpb.Command_SetRights, *fsmpb.Command_UpdateApiKey,
		*fsmpb.Command_PutQuota, *fsmpb.Command_PutIssuer:
		if rival := n.rival.Swap(nil); rival != nil {
			(*rival)()
		}
	}
	return n.stateNode.Propose(ctx, c)
}

// racer is a server whose updates can be overtaken, with a browser of an admin.
type racer struct {
	*testAPI
	racing  *racingNode
	browser *visitor
}

func newRacer(t *testing.T) *racer {
	a := newStateAPI(t)
	r := &racer{testAPI: a, racing: &racingNode{stateNode: a.server.node.(*stateNode)}}
	a.use(r.racing)
	r.browser = a.browserOfAda("admin")
	return r
}

// race runs rival just before the first update of slow reaches the log.
func (r *racer) race(slow, rival func()) {
	r.t.Helper()
	r.racing.rival.Store(&rival)
	if slow(); r.racing.rival.Swap(nil) != nil {
		r.t.Fatal("there was no update to overtake")
	}
}

// submit confirms a form, and does so again if the rival will overtake it.
func (r *racer) submit(page, form string) {
	r.t.Helper()
	if r.racing.rival.Load() != nil {
		r.browser.open(page, form+"&confirmed=yes", 409, "yours was not saved")
	}
	r.browser.open(page, form+"&confirmed=yes", 303, "")
}

// modify repeats a read and an update with its version until no other request comes between them.
func (r *racer) modify(read func() map[string]any, method, path string, change func(have map[string]any) map[string]any) {
	r.t.Helper()
	for {
		have := read()
		fields := change(have)
		fields["if_version"] = have["version"]
		body, _ := json.Marshal(fields)
		got := r.do(method, path, string(body))
		if got.status == 200 {
			return
		}
		if got.text("code") != errcode.SettingsChanged {
			r.t.Fatalf("%s %s: %s", method, path, got.body)
		}
	}
}

func (r *racer) reader(path string) func() map[string]any {
	return func() map[string]any { return r.must("GET", path, "").fields }
}

// listReader reads the element of a list that has a value in a field.
func (r *racer) listReader(path, list, field, value string) func() map[string]any {
	return func() map[string]any {
		all := r.must("GET", path, "").fields[list].([]any)
		return all[slices.IndexFunc(all, func(one any) bool { return one.(map[string]any)[field] == value })].(map[string]any)
	}
}

// updateKind is one way to change an object. Each of the two callers, 0 and 1, makes a change of its own. The function returns
// a text that the JSON of the object has only while that change holds.
type updateKind func(name string, caller int) (trace string)

// racedObject is a kind of object with all ways to update it.
type racedObject struct {
	create func(name string) (read func() map[string]any)
	kinds  map[string]updateKind
}

func TestNoUpdateUndoesAnother(t *testing.T) {
	r := newRacer(t)
	n := 0
	for noun, object := range map[string]racedObject{
		"queue": r.racedQueue(), "schedule": r.racedSchedule(), "user": r.racedUser(), "key": r.racedKey(),
		"quota": r.racedQuota(), "issuer": r.racedIssuer(),
	} {
		for slowName, slow := range object.kinds {
			for rivalName, rival := range object.kinds {
				n++
				name := fmt.Sprint("object", n)
				read := object.create(name)
				var traces [2]string
				r.race(func() { traces[0] = slow(name, 0) }, func() { traces[1] = rival(name, 1) })
				got, _ := json.Marshal(read(), json.Deterministic(true))
				for _, trace := range traces {
					if !strings.Contains(string(got), trace) {
						t.Errorf("%s overtakes %s, and the %s loses %s: %s", rivalName, slowName, noun, trace, got)
					}
				}
			}
		}
	}
}

func (r *racer) racedQueue() racedObject {
	topic := func(caller int) string { return fmt.Sprint("topic", caller) }
	for caller := range 2 {
		r.must("POST", "/v1/queues", `{"name":"`+topic(caller)+`","topic":true}`)
	}
	const listener = `,"app":"shop/java"` // several applications can listen to one queue
	deployment := func(mode, app string) updateKind {
		return func(name string, caller int) string {
			r.must("POST", deploymentsPath, fmt.Sprintf(`{"mode":%q,"needs":[%[2]q],"queues":[{"name":%[2]q,"topic":true},
				{"name":%q%s,"topics":[%[2]q]}]}`, mode, topic(caller), name, app))
			return topic(caller)
		}
	}
	sqsKey := r.must("POST", "/v1/auth/api-keys", `{"name":"sqs","can":["manage *"],"sqs":true}`)
	return racedObject{
		create: func(name string) func() map[string]any {
			r.must("POST", "/v1/queues", `{"name":"`+name+`"}`)
			read := r.reader("/v1/queues/" + name)
			return func() map[string]any {
				details := read()
				delete(details, "deploy_record") // it can name topics, too
				return details
			}
		},
		kinds: map[string]updateKind{
			"a worker": deployment("work", listener), "a sender": deployment("send", listener), "a sync": deployment("sync", ""),
			"a plain PATCH": func(name string, caller int) string {
				r.must("PATCH", "/v1/queues/"+name, fmt.Sprintf(`{"tags":{"tag%d":""}}`, caller))
				return fmt.Sprint("tag", caller)
			},
			"a PATCH with a version": func(name string, caller int) string {
				r.modify(r.reader("/v1/queues/"+name), "PATCH", "/v1/queues/"+name, func(have map[string]any) map[string]any {
					return map[string]any{"topics": append(have["topics"].([]any), topic(caller))}
				})
				return topic(caller)
			},
			"the dialog Subscribe": func(name string, caller int) string {
				r.submit("/console/queue/topics?name="+name, "do=subscribe&queue="+name+"&other="+topic(caller))
				return topic(caller)
			},
			"the form of settings": func(name string, caller int) string {
				setting := []string{"delay", "wait_time"}[caller]
				r.submit("/console/queue/settings?name="+name, "do=update-queue&was."+setting+"=0&"+setting+"=7")
				return `"` + setting + `":7`
			},
			"AddPermission": func(name string, caller int) string {
				label := fmt.Sprint("label", caller)
				r.signedWith(sqsKey, "Action=AddPermission&AWSAccountId.1=1&ActionName.1=SendMessage&Label="+label+
					"&QueueUrl="+url.QueryEscape("http://example.com/000000000000/"+name))
				return label
			},
		},
	}
}

func (r *racer) racedSchedule() racedObject {
	r.must("POST", "/v1/queues", `{"name":"scheduled"}`)
	r.must("POST", "/v1/queues", `{"name":"elsewhere"}`)
	return racedObject{
		create: func(name string) func() map[string]any {
			r.must("POST", "/v1/schedules", `{"name":"`+name+`","queue":"scheduled","cron":"0 3 * * *","message":{"MessageBody":"x"}}`)
			return r.reader("/v1/schedules/" + name)
		},
		kinds: map[string]updateKind{
			"a plain PATCH": func(name string, caller int) string {
				change := []string{`"cron":"0 4 * * *"`, `"time_zone":"Asia/Tokyo"`}[caller]
				r.must("PATCH", "/v1/schedules/"+name, "{"+change+"}")
				return change
			},
			"a PATCH with a version": func(name string, caller int) string {
				word := fmt.Sprint("word", caller)
				r.modify(r.reader("/v1/schedules/"+name), "PATCH", "/v1/schedules/"+name, func(have map[string]any) map[string]any {
					message := have["message"].(map[string]any)
					message["MessageBody"] = fmt.Sprint(message["MessageBody"], word)
					return map[string]any{"message": message}
				})
				return word
			},
			"the dialog": func(name string, caller int) string {
				r.submit("/console/schedules", "do=edit-schedule&name="+name+[]string{"&was.key=&key=key0", "&was.queue=scheduled&queue=elsewhere"}[caller])
				return []string{"key0", "elsewhere"}[caller]
			},
		},
	}
}

// rightKinds has the ways to give a right to a user or an API key. The dialog's user adds it to what the dialog shows.
func (r *racer) rightKinds(read func(name string) func() map[string]any, path, form func(name string) string) map[string]updateKind {
	return map[string]updateKind{
		"a PATCH with a version": func(name string, caller int) string {
			right := fmt.Sprint("send q", caller)
			r.modify(read(name), "PATCH", path(name), func(have map[string]any) map[string]any {
				return map[string]any{"can": append(have["can"].([]any), right)}
			})
			return right
		},
		"the dialog": func(name string, caller int) string {
			right := fmt.Sprint("send q", caller)
			filled := func() string {
				was := strings.Join(reply{fields: read(name)()}.list("can"), ", ")
				return form(name) + "&confirmed=yes&" + url.Values{"was.can": {was}, "can": {was + ", " + right}}.Encode()
			}
			if r.racing.rival.Load() != nil {
				r.browser.open("/console/access", filled(), 409, "yours was not saved")
			}
			r.browser.open("/console/access", filled(), 303, "")
			return right
		},
	}
}

func (r *racer) racedUser() racedObject {
	read := func(name string) func() map[string]any {
		return r.listReader("/v1/auth/users", "users", "username", name)
	}
	return racedObject{
		create: func(name string) func() map[string]any {
			register := &fsmpb.RegisterUser{Name: name, Can: r.rights([]string{"look *"})}
			if _, err := r.racing.Propose(r.t.Context(), &fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: register}}); err != nil {
				r.t.Fatal(err)
			}
			return read(name)
		},
		kinds: r.rightKinds(read,
			func(name string) string { return "/v1/auth/users/" + name },
			func(name string) string { return "do=user-rights&name=" + name }),
	}
}

func (r *racer) racedKey() racedObject {
	read := func(name string) func() map[string]any {
		return r.listReader("/v1/auth/api-keys", "api_keys", "name", name)
	}
	idOf := func(name string) string { return read(name)()["id"].(string) }
	return racedObject{
		create: func(name string) func() map[string]any {
			r.must("POST", "/v1/auth/api-keys", `{"name":"`+name+`","can":["look *"]}`)
			return read(name)
		},
		kinds: r.rightKinds(read,
			func(name string) string { return "/v1/auth/api-keys/" + idOf(name) },
			func(name string) string { return "do=key-rights&key=" + idOf(name) }),
	}
}

func (r *racer) racedQuota() racedObject {
	read := func(name string) func() map[string]any { return r.listReader("/v1/quotas", "quotas", "prefix", name) }
	limitOf := func(caller int) string { return []string{"max_bytes", "max_objects"}[caller] }
	return racedObject{
		create: func(name string) func() map[string]any {
			r.must("PATCH", "/v1/quotas/"+name, `{"if_version":"none"}`)
			return read(name)
		},
		kinds: map[string]updateKind{
			"a plain PATCH": func(name string, caller int) string {
				r.must("PATCH", "/v1/quotas/"+name, `{"`+limitOf(caller)+`":900000}`)
				return `"` + limitOf(caller) + `":900000`
			},
			"a PATCH with a version": func(name string, caller int) string {
				r.modify(read(name), "PATCH", "/v1/quotas/"+name, func(have map[string]any) map[string]any {
					both := map[string]any{"max_bytes": have["max_bytes"], "max_objects": have["max_objects"]}
					both[limitOf(caller)] = 900_000
					return both
				})
				return `"` + limitOf(caller) + `":900000`
			},
		},
	}
}

func (r *racer) racedIssuer() racedObject {
	read := func(name string) func() map[string]any {
		return r.listReader("/v1/auth/issuers", "issuers", "name", name)
	}
	return racedObject{
		create: func(name string) func() map[string]any {
			r.must("PUT", "/v1/auth/issuers/"+name, `{"url":"http://127.0.0.1:1","audience":"a","rules":[],"if_version":"none"}`)
			return read(name)
		},
		kinds: map[string]updateKind{
			"a PUT with a version": func(name string, caller int) string {
				group := fmt.Sprint("group", caller)
				r.modify(read(name), "PUT", "/v1/auth/issuers/"+name, func(have map[string]any) map[string]any {
					rule := map[string]any{"claims": map[string]string{"groups": group}, "can": []string{"look *"}}
					return map[string]any{"url": have["url"], "audience": have["audience"], "rules": append(have["rules"].([]any), rule)}
				})
				return group
			},
		},
	}
}

func TestStartUndoesNoChangeOfAnOperator(t *testing.T) {
	r := newRacer(t)
	topics := []string{jobType("paid", `,"topic":true`), jobType("old", `,"topic":true`)}
	r.deploy("sync", "", append(topics, jobType("pay", ""))...)
	r.must("PATCH", "/v1/queues/shop.pay", `{"topics":["shop.old"]}`)
	r.race(func() {
		r.deploy("work", `,"needs":["shop.pay"]`, append(topics, jobType("pay", `,"topics":["shop.paid"],"max_per_second":100`))...)
	}, func() {
		r.must("PATCH", "/v1/queues/shop.pay", `{"topics":[],"max_per_second":1}`)
	})
	r.queueHas("shop.pay", `{"topics":["shop.paid"],"max_per_second":1}`)
}

// A pause without its entry in the record would look like that of an operator, and no sync would end it.
func TestOvertakenSyncLeavesOutItsLaterSteps(t *testing.T) {
	r := newRacer(t)
	r.deploy("sync", cronOf("report", "0 2 * * *"), jobType("report", ""))
	r.race(func() { r.deploy("sync", "", jobType("report", "")) }, func() { r.must("PATCH", "/v1/queues/shop.report", `{"delay":1}`) })
	r.lists(r.deploy("sync", cronOf("report", "0 2 * * *"), jobType("report", "")), "changes", "update schedule shop.report: paused: true -> false")

	r.race(func() { r.deploy("sync", cronOf("report", "0 3 * * *"), jobType("report", "")) }, func() {
		r.must("PATCH", "/v1/schedules/shop.report", `{"paused":true}`)
	})
	r.shows(r.do("GET", "/v1/schedules/shop.report", ""), `{"cron":"0 3 * * *","paused":true}`)
	r.wantIn("GET", "/v1/audit", "", 200, `"action":"update_schedule","target":"shop.report"`, errcode.SettingsChanged)
}

func TestPlanDoesNotConflictWithItself(t *testing.T) {
	a := newStateAPI(t)
	var schedules []string
	for i := range 30 {
		schedules = append(schedules, fmt.Sprintf(`{"name":"s%d","queue":"orders","cron":"0 2 * * *",
			"message":{"MessageBody":"{}","MessageDeduplicationId":"schedule:s%[1]d"}}`, i))
	}
	for _, declared := range [][]string{schedules, nil, schedules} {
		r := a.must("POST", deploymentsPath, `{"mode":"sync","queues":[{"name":"orders","app":"shop/java"}],"schedules":[`+strings.Join(declared, ",")+`]}`)
		if len(r.list("changes")) < len(schedules) {
			t.Errorf("got %s", r.body)
		}
	}
	if trail := a.must("GET", "/v1/audit", "").body; strings.Contains(trail, errcode.SettingsChanged) {
		t.Errorf("an update was rejected: %s", trail)
	}
}

func TestManyStartsKeepAllSubscriptions(t *testing.T) {
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"audit"}`)
	const programs = 16
	var starts sync.WaitGroup
	for i := range programs {
		starts.Go(func() {
			r := a.do("POST", deploymentsPath, fmt.Sprintf(`{"mode":"work","needs":["audit"],
				"queues":[{"name":"t%d","topic":true},{"name":"audit","app":"app%[1]d/java","topics":["t%[1]d"]}]}`, i))
			if r.status != 200 {
				t.Errorf("program %d does not start: %s", i, r.body)
			}
		})
	}
	starts.Wait()
	if topics := a.must("GET", "/v1/queues/audit", "").list("topics"); len(topics) != programs {
		t.Errorf("the queue subscribes only to %v", topics)
	}
}

func TestBadVersionIsRefused(t *testing.T) {
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/schedules", `{"name":"s","queue":"q","cron":"0 3 * * *","message":{"MessageBody":"x"}}`)
	id, _ := a.createKey("k")
	for request, fields := range map[string]string{
		"PATCH /v1/queues/q": "", "PATCH /v1/schedules/s": "", "PATCH /v1/quotas/q": "", "PATCH /v1/auth/api-keys/" + id: "",
		"PATCH /v1/auth/users/admin": `"can":["admin"],`, "PUT /v1/auth/issuers/i": `"url":"http://127.0.0.1:1","audience":"a","rules":[],`,
	} {
		method, path, _ := strings.Cut(request, " ")
		a.rejectsWith(a.do(method, path, `{`+fields+`"if_version":"7"}`), 400, errcode.Invalid, "if_version must")
		a.expectError(a.do(method, path, `{`+fields+`"if_version":"0123456789abcdef"}`), 409, errcode.SettingsChanged)
		a.must(method, path, `{`+fields+`"if_version":""}`)
	}
}

func TestNoVersionDuringAnUpgrade(t *testing.T) {
	a := newUpgradingAPI(t)
	a.must("POST", "/v1/schedules", `{"name":"s","queue":"q","cron":"0 3 * * *","message":{"MessageBody":"x"}}`)
	a.must("PATCH", "/v1/schedules/s", `{"paused":true}`)
	a.must("PATCH", "/v1/quotas/q", `{"max_objects":9}`)
	a.must("PUT", "/v1/auth/issuers/i", `{"url":"http://127.0.0.1:1","audience":"a","rules":[]}`)
	a.createKey("k")
	for _, path := range []string{"queues/q", "queues?details=true", "schedules", "quotas", "auth/users", "auth/api-keys", "auth/issuers"} {
		if body := a.must("GET", "/v1/"+path, "").body; strings.Contains(body, `"version"`) {
			t.Errorf("%s has a version: %s", path, body)
		}
	}
	a.expectCode(a.do("PATCH", "/v1/queues/q", `{"delay":1,"if_version":"0123456789abcdef"}`), errcode.UpgradeUnfinished)
}
