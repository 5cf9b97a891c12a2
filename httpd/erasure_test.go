package httpd

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/api/job"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
)

// erases follows an erasure of c17 to its end, and returns the number of requests. Each item of
// kept is the start of "queue id: reason".
func (a *testAPI) erases(fields string, jobs, schedules uint64, kept ...string) (requests int) {
	a.t.Helper()
	var sum job.Erased
	for more := true; more; more = sum.Next != "" {
		var page job.Erased
		body := a.must("POST", "/v1/erasures", fmt.Sprintf(`{"group":"c17","after":%q%s}`, sum.Next, fields)).body
		if err := json.Unmarshal([]byte(body), &page); err != nil {
			a.t.Fatal(err)
		}
		sum = job.Erased{Jobs: sum.Jobs + page.Jobs, Schedules: sum.Schedules + page.Schedules, Kept: append(sum.Kept, page.Kept...), Next: page.Next}
		requests++
	}
	isKept := func(got job.NotErased, want string) bool {
		return strings.HasPrefix(got.Queue+" "+got.ID+": "+got.Reason, want)
	}
	if sum.Jobs != jobs || sum.Schedules != schedules || !slices.EqualFunc(sum.Kept, kept, isKept) {
		a.t.Errorf("erased %+v, want %d jobs and %d schedules, and kept %q", sum, jobs, schedules, kept)
	}
	return requests
}

func (a *testAPI) scheduleForGroup(queue, id, group string) {
	a.t.Helper()
	a.must("PATCH", "/v1/queues/"+queue, `{"max_schedules":1000}`)
	const schedule = `{"id":%q,"cron":"0 9 * * *","message":{"MessageBody":"x","MessageGroupId":%q}}`
	a.must("POST", "/v1/queues/"+queue+"/schedules", fmt.Sprintf(schedule, id, group))
}

func TestErasure(t *testing.T) {
	t.Parallel()
	a := newShopAPI(t)
	a.scheduleForGroup("shop.mail", "daily", "c17")
	a.scheduleForGroup("shop.mail", "stranger", "c170")
	a.scheduleForGroup("other", "daily", "c17")
	if requests := a.erases(`,"prefix":"shop."`, 2, 1); requests != 1 {
		t.Errorf("a small erasure takes %d requests", requests)
	}
	a.finds("", "shop.pay c17 ready", "other log ready")
	a.shows(a.do("GET", "/v1/queues/shop.mail/schedules", ""), `{"schedules":[{"id":"stranger"}]}`)
	a.erases("", 1, 1)
	a.erases("", 0, 0)
	a.finds("", "shop.pay c17 ready")
	trail := a.must("GET", "/v1/audit", "").body
	hasGroup := regexp.MustCompile(`\bc17\b`).MatchString(trail) // a random request ID can contain these digits
	if !strings.Contains(trail, `"action":"erase","target":"shop.*"`) || !strings.Contains(trail, `"erase_jobs"`) || hasGroup {
		t.Errorf("the audit trail is %s", trail)
	}
}

func TestLargeErasureContinues(t *testing.T) {
	t.Parallel()
	a := newStateAPI(t)
	for i := range job.ErasurePages + 2 {
		queue := fmt.Sprint("q", i)
		a.must("POST", "/v1/queues", `{"name":"`+queue+`","keep_finished":60}`)
		a.scheduleForGroup(queue, "daily", "c17")
		a.sendMany(queue, 50, `"MessageBody":"x","MessageGroupId":"c17"`)
	}
	for i := range job.ErasedPerPage { // the first request ends inside this queue, which is the tenth by name
		a.scheduleForGroup("q7", fmt.Sprint("s", i), "c17")
	}
	if requests := a.erases("", 50*(job.ErasurePages+2), job.ErasurePages+2+job.ErasedPerPage); requests < 4 {
		t.Errorf("the erasure takes only %d requests", requests)
	}
	a.finds("")
}

func TestErasureLeavesNoErrorsOfDeadLetters(t *testing.T) {
	t.Parallel()
	a := newStateAPI(t)
	a.must("POST", "/v1/queues", `{"name":"letters"}`)
	a.must("POST", "/v1/queues", `{"name":"q","keep_finished":60,"dead_letter_queue":"letters"}`)
	ours, other := a.sendBody("q", "x", `,"MessageGroupId":"c17"`), a.sendBody("q", "x", `,"MessageGroupId":"c18"`)
	a.failNext("q", "no mailbox for zoe@example.org")
	a.failNext("q", "no mailbox for ada@example.org")
	a.erases("", 1, 0)
	a.expectError(a.peekJob("q", ours), 404, errcode.MessageNotFound)
	a.showsJob(a.peekJob("q", other), `"State":"dead"`)
}

func TestErasureReportsWhatItKeeps(t *testing.T) {
	t.Parallel()
	a := newQueueAPI(t, `,"keep_finished":600`)
	a.must("POST", "/v1/queues", `{"name":"refunds"}`)
	c := &checkout{testAPI: a, id: a.sendBody("q", "order", `,"MessageGroupId":"c17"`), features: editionFeatures}
	c.receive()
	c.shows(c.try(`"Name":"charge","OnRollback":{"Queue":"refunds","MessageBody":"refund","MessageGroupId":"c17"}`), `{}`)
	c.shows(c.saveStep(c.receipt, `"Name":"charge"`), `{}`)
	a.sendBody("q", "mail", `,"MessageGroupId":"c17"`)
	a.erases("", 1, 0, "q "+c.id+": The job holds compensations")

	c.returnAs("delayed", `"DelaySeconds":60`)
	a.shows(c.byID("StopMessage"), `{}`)
	refund := a.must("GET", "/v1/jobs?queue=refunds", "").fields["jobs"].([]any)[0].(map[string]any)["MessageId"]
	const message = `"queue":"q","message":{"MessageBody":"x","MessageGroupId":"c17"}}`
	a.must("POST", "/v1/schedules", `{"name":"report","cron":"0 9 * * *",`+message)
	a.must("POST", "/v1/sets", `{"name":"import",`+message)
	a.erases("", 1, 0, fmt.Sprint("refunds ", refund, ": The job is a compensation"), "q report: This ordinary schedule", "q import: This set")
	a.finds("", "refunds refund ready")
	a.erases(`,"prefix":"x"`, 0, 0)
}

func TestErasureFindsTheJobsThatItCauses(t *testing.T) {
	t.Parallel()
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/sets", `{"name":"import","queue":"q","message":{"MessageBody":"x","MessageGroupId":"c17"}}`)
	a.sendBody("q", "member", `,"MessageGroupId":"c17","Set":"import"`)
	a.must("POST", "/v1/sets/import/seal", "")
	a.erases("", 2, 0)
	a.finds("")
}

// meddlingNode runs a function before each command that erases jobs.
type meddlingNode struct {
	*stateNode
	meddle func()
}

func (n meddlingNode) Propose(ctx context.Context, c *fsmpb.Command) (*fsmpb.Result, error) {
	if c.GetDeleteMessage().GetErase() {
		n.meddle()
	}
	return n.stateNode.Propose(ctx, c)
}

// A parent that learns of its cancelled child would run its code for failures, such as a mail to the customer.
func TestErasureWakesNoParent(t *testing.T) {
	t.Parallel()
	a := newQueueAPI(t, "")
	a.must("POST", "/v1/queues", `{"name":"kids"}`)
	c := &checkout{testAPI: a, id: a.sendBody("q", "order", `,"MessageGroupId":"c17"`), features: editionFeatures}
	c.receive()
	c.returnAs("delayed", `"Wait":{"Kind":"call","Name":"c","Queue":"kids","Children":[{"MessageBody":"x"}]}`)
	a.finds("group=c17", "q order delayed", "kids x ready")
	a.use(meddlingNode{a.server.node.(*stateNode), func() { a.finds("queue=q&" + filterOf(`{"State":"ready"}`)) }})
	a.must("POST", "/v1/erasures", `{"group":"c17"}`)
	a.finds("")
}

// Between two commands, a worker would get the next job of a FIFO group, although its predecessor never ran.
func TestErasureDeletesTheJobsOfAQueueTogether(t *testing.T) {
	t.Parallel()
	a := newQueueAPI(t, `,"fifo":true`)
	a.must("POST", "/v1/queues", `{"name":"other"}`)
	for i := range 3 {
		for _, queue := range []string{"q", "other"} {
			a.sendBody(queue, "x", fmt.Sprintf(`,"MessageGroupId":"c17","MessageDeduplicationId":"%d"`, i))
		}
	}
	a.use(meddlingNode{a.server.node.(*stateNode), func() {
		if left := len(a.searchPage("queue=q", "").Jobs); left != 0 && left != 3 {
			t.Errorf("%d of the 3 jobs are left between two commands", left)
		}
	}})
	a.erases("", 6, 0)
}

func TestLargeErasureFreesNoFIFOJobBetweenPages(t *testing.T) {
	t.Parallel()
	a := newQueueAPI(t, `,"fifo":true`)
	for i := range job.ErasedPerPage + 1 {
		a.sendBody("q", "x", fmt.Sprintf(`,"MessageGroupId":"c17","MessageDeduplicationId":"%d"`, i))
	}
	commands := 0
	a.use(meddlingNode{a.server.node.(*stateNode), func() {
		if commands++; commands == 2 {
			if got := a.action("q", "ReceiveMessage", `"WaitTimeSeconds":0`).body; strings.Contains(got, "ReceiptHandle") {
				t.Errorf("a worker gets a job whose predecessors never ran: %s", got)
			}
		}
	}})
	if a.erases("", job.ErasedPerPage+1, 0); commands != 2 {
		t.Errorf("the erasure has %d commands, want 2", commands)
	}
}

func TestErasureFollowsAJobThatMoves(t *testing.T) {
	t.Parallel()
	for _, keep := range []string{"0", "60"} { // a kept job leaves a note
		a := newQueueAPI(t, `,"keep_finished":`+keep)
		a.must("POST", "/v1/queues", `{"name":"other"}`)
		id := a.sendBody("q", "first", `,"MessageGroupId":"c17"`)
		a.sendBody("q", "second", `,"MessageGroupId":"c17"`)
		a.use(meddlingNode{a.server.node.(*stateNode), func() { a.action("q", "ReturnMessage", `"MessageId":%q,"Queue":"other"`, id) }})
		a.erases("", 2, 0)
		a.finds("")
	}
}

func TestErasureEndsAlthoughAProducerContinues(t *testing.T) {
	t.Parallel()
	a := newQueueAPI(t, "")
	send := func() { a.sendBody("q", "x", `,"MessageGroupId":"c17"`) }
	a.use(meddlingNode{a.server.node.(*stateNode), send})
	send()
	a.erases("", job.ErasurePages-1, 0, "q : New jobs of the group keep arriving")
}

func TestErasureNeedsRights(t *testing.T) {
	t.Parallel()
	a := newShopAPI(t)
	a.scheduleForGroup("shop.mail", "daily", "c17")
	mail := a.must("GET", "/v1/jobs?queue=shop.mail", "").fields["jobs"].([]any)[0].(map[string]any)["MessageId"]
	a.as(a.keyWith("send *", "receive *", "manage other"), func() {
		a.expectError(a.do("POST", "/v1/erasures", `{"group":"c17","prefix":"shop"}`), 403, errcode.Forbidden)
	})
	a.as(a.keyWith("manage shop.pay", "receive shop.mail", "look other"), func() {
		a.erases("", 1, 0, "shop.mail daily: You may not delete", fmt.Sprint("shop.mail ", mail, ": You may not delete"), "other : You may not read")
	})
	a.as(a.keyWith("manage shop.pay"), func() { a.erases("", 0, 0) })
	a.as(a.stranger("eve"), func() { a.erases("", 0, 0) })
	a.finds("group=c17", "shop.mail grüße delayed", "other log ready")
}

func TestErasureRejectsBadInput(t *testing.T) {
	t.Parallel()
	a := newShopAPI(t)
	after := func(position string) string { return `{"group":"c17","after":"` + wire.Cursor([]byte(position)) + `"}` }
	for body, detail := range map[string]string{
		`{}`: "group must", `{"group":""}`: "group must", `{"group":null}`: "group must", `{"group":17}`: "group must",
		`{"group":"c17","prefix":""}`: "prefix must", `{"group":"c17","prefix":"*"}`: "prefix must",
		`{"group":"c17","queue":"other"}`: "queue is not a field", `{"group":"c17","after":"x"}`: "after must",
		after(`{"Group":"c18"}`): "after must", after(`{"Group":"c17","Prefix":"a"}`): "after must",
		after(`{"Group":"c17","AfterJob":18446744073709551615}`): "after must",
	} {
		a.rejectsWith(a.do("POST", "/v1/erasures", body), 400, errcode.Invalid, detail)
	}
	a.shows(a.do("GET", "/v1/jobs?group=c17&count=true", ""), `{"counts":{"other":{"ready":1}}}`)
}
