//go:build system

package compatibility

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// level7Stock is the part of a stock that needs level 7. stock_level7_workflow_test.go has its workflows.
type level7Stock struct {
	*stock
	// ids has the message IDs by body, and receipts the receipt handles of leased jobs.
	ids, receipts map[string]string
}

func emptyLevel7Stock(base *stock) *level7Stock {
	return &level7Stock{stock: base, ids: map[string]string{}, receipts: map[string]string{}}
}

func newLevel7Stock(base *stock) *level7Stock {
	s := emptyLevel7Stock(base)
	s.storeCustomerSchedules()
	s.storeOutput()
	s.storeLabels()
	s.storeClaims()
	s.storeInterruptions()
	s.storeAuditDetails()
	s.storeRegisteredUser()
	s.storeWorkflows()
	return s
}

// useReceipts continues the runs of leased jobs.
func (s *level7Stock) useReceipts() {
	// useOutput shows that this repeated write has added nothing.
	s.in("logs").renew(sagaJob{ReceiptHandle: s.receipts["running"]}, "Output", fields{"Offset": 0, "Text": "again\n"})
	for _, body := range []string{"old commit", "stopped"} {
		response := s.in("builds").post(fields{
			"Action": "ChangeMessageVisibility", "ReceiptHandle": s.receipts[body], "VisibilityTimeout": hour,
		})
		equal(s.t, "a renewal interrupts the job "+body, strings.Contains(response, `"Interrupt"`), true)
	}
}

// useData checks what also survives a restore.
func (s *level7Stock) useData() {
	s.useOutput()
	s.useLabels()
	s.useClaims()
	s.useInterruptions()
	s.useAuditDetails()
	s.useRegisteredUser()
	s.useWorkflows()
	s.useCustomerSchedules()
}

// in returns the requests of a worker for a queue.
func (s *stock) in(queue string) *sagaStock { return &sagaStock{s, queue} }

// add sends a job, and remembers its ID.
func (s *level7Stock) add(queue string, m client.Message) {
	s.t.Helper()
	s.ids[m.Body] = s.send(queue, m).MessageID
}

func (s *level7Stock) job(body string) client.Ref { return client.ByID(s.ids[body]) }

func (s *stock) scheduleFor(queue, id, cron, group string) error {
	_, err := s.api.ScheduleFor(s.t.Context(), s.n(queue), id, client.CustomerScheduleSettings{
		Cron: cron, TimeZone: "Asia/Tokyo", Message: client.Message{Body: "digest for " + id, Group: group},
	})
	return err
}

const leapDay = "0 9 29 2 *"

// storeCustomerSchedules leaves a queue with all the schedules that it may have, a schedule that
// waits for room from the next minute on, and a job with a planned time.
func (s *level7Stock) storeCustomerSchedules() {
	ctx := s.t.Context()
	s.create("digests", client.QueueSettings{MaxSchedules: 2})
	must(s.t, s.scheduleFor("digests", "gone", leapDay, ""))
	get(s.api.UnscheduleFor(ctx, s.n("digests"), "gone"))(s.t)
	must(s.t, s.scheduleFor("digests", "ada", "0 8 29 2 *", ""))
	must(s.t, s.scheduleFor("digests", "ada", leapDay, "customer-1"))
	must(s.t, s.scheduleFor("digests", "bob", leapDay, "customer-2"))

	s.create("ticks", client.QueueSettings{MaxSchedules: 1, MaxLength: 1, VisibilityTimeout: hour})
	get(s.api.CreateSchedule(ctx, s.n("by-hand"), client.ScheduleSettings{
		Cron: leapDay, Queue: s.n("ticks"), Message: client.Message{Body: "by hand"},
	}))(s.t)
	get(s.api.RunSchedule(ctx, s.n("by-hand")))(s.t)
	must(s.t, s.scheduleFor("ticks", "eve", "* * * * *", ""))
}

func (s *level7Stock) customerSchedules(queue string, filters ...client.ScheduleFilter) []client.CustomerSchedule {
	s.t.Helper()
	return collect(s.t, s.api.CustomerSchedules(s.t.Context(), s.n(queue), filters...))
}

// waitUntilOverdue waits for the first planned time of the schedule that has no room.
func (s *level7Stock) waitUntilOverdue() time.Time {
	due := *s.customerSchedules("ticks")[0].Next
	nodes.Pause(s.t.Context(), due.Sub(s.c.now()))
	return due
}

func (s *level7Stock) useCustomerSchedules() {
	t, ctx := s.t, s.t.Context()
	equal(t, "schedule beyond max_schedules", codeOf(s.scheduleFor("digests", "eve", leapDay, "")), client.CodeLimitReached)
	equal(t, "erased schedules", get(s.api.Erase(ctx, "customer-2", client.Prefix(s.n("digests"))))(t).Schedules, 1)
	must(t, s.scheduleFor("digests", "eve", leapDay, ""))
	ada := s.customerSchedules("digests", client.ScheduleGroup("customer-1"))
	if len(ada) != 1 || ada[0].ID != "ada" || ada[0].Next.UTC().Format("01-02 15:04") != "02-29 00:00" {
		t.Errorf("the schedules of a group are %+v", ada)
	}

	due := s.waitUntilOverdue()
	byHand := s.receive("ticks", "by hand")[0]
	equal(t, "a stored job has a planned time", byHand.Planned.IsZero(), false)
	must(t, s.api.Delete(ctx, s.n("ticks"), byHand.ReceiptHandle))
	s.waitReady("ticks", 1)
	planned := s.receive("ticks", "digest for eve")[0].Planned
	if _, offset := planned.Zone(); planned.Before(due) || offset != 9*hour {
		t.Errorf("a schedule in Tokyo that was due at %s has sent a job for %s", due, planned)
	}
	equal(t, "the schedule existed", get(s.api.UnscheduleFor(ctx, s.n("ticks"), "eve"))(t), true)
}

// longOutput fills several pages.
var longOutput = strings.Repeat("compiling\n", 6_000)

// storeOutput leaves a finished job with output, and a leased one whose first attempt has lost some.
func (s *level7Stock) storeOutput() {
	logs := s.in("logs")
	s.create(logs.queue, client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.add(logs.queue, client.Message{Body: "finished"})
	logs.act("DeleteMessage", logs.lease("finished"), fields{"Output": fields{"Offset": 0, "Text": "grüße\n"}})

	s.add(logs.queue, client.Message{Body: "running"})
	job := logs.lease("running")
	logs.renew(job, "Output", fields{"Offset": 0, "Text": longOutput})
	logs.act("ReturnMessage", job, fields{
		"Error": "killed", "DelaySeconds": 0, "Output": fields{"Offset": len(longOutput) + 7, "Text": "killed\n"},
	})
	job = logs.lease("running")
	logs.renew(job, "Output", fields{"Offset": 0, "Text": "again\n"})
	s.receipts["running"] = job.ReceiptHandle
}

func (s *level7Stock) useOutput() {
	logs := s.in("logs")
	ctx, cancel := context.WithTimeout(s.t.Context(), nodes.Timeout)
	defer cancel()
	read := func(body string, after int) (text string) {
		attempt := 1
		for _, chunk := range collect(s.t, s.api.Output(ctx, s.n(logs.queue), s.job(body), int64(after))) {
			if chunk.Attempt != attempt || chunk.Missing > 0 {
				attempt = chunk.Attempt
				text += fmt.Sprintf("(attempt %d, %d missing)", attempt, chunk.Missing)
			}
			text += chunk.Text
		}
		return text
	}
	equal(s.t, "output of a finished job", read("finished", 0), "grüße\n")
	s.returnJob(logs.queue, s.job("running"), client.ReturnOptions{})
	logs.act("DeleteMessage", logs.lease("running"), fields{"Output": fields{"Offset": 0, "Text": "done\n"}})
	const end = "(attempt 1, 7 missing)killed\n(attempt 2, 0 missing)again\n(attempt 3, 0 missing)done\n"
	equal(s.t, "end of the output", read("running", len(longOutput)), end)
	equal(s.t, "the output is whole", read("running", 0) == longOutput+end, true)
}

// storeLabels leaves the jobs of an order in two queues. One has got its labels after its first
// job, and has a follow-up job that has inherited the order.
func (s *level7Stock) storeLabels() {
	labels := []string{"group", "order"}
	ofOrder := func(body, order, customer string) client.Message {
		attributes := map[string]client.Attribute{"order": client.StringAttribute(order)}
		return client.Message{Body: body, Group: customer, Attributes: attributes}
	}
	s.create("depot.pack", client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour, Labels: labels})
	s.create("depot.survey", client.QueueSettings{VisibilityTimeout: hour})
	s.send("depot.survey", ofOrder("early survey", "4711", "ada"))
	get(s.api.UpdateQueue(s.t.Context(), s.n("depot.survey"), client.QueueUpdate{Labels: labels}))(s.t)
	s.send("depot.pack", ofOrder("lamp", "4711", "ada"))
	must(s.t, s.handOn("depot.pack", "lamp", "depot.survey", "late survey"))
	s.send("depot.pack", ofOrder("desk", "4712", "bob"))
}

func (s *level7Stock) useLabels() {
	t, ctx, depot := s.t, s.t.Context(), client.Prefix(s.n("depot."))
	find := func(order string) (found []string) {
		filter := client.Filter{Attributes: map[string]client.Attribute{"order": client.StringAttribute(order)}}
		for _, job := range collect(t, s.api.Jobs(ctx, filter, depot)) {
			found = append(found, fmt.Sprintf("%s: %s", job.Body, job.State))
		}
		return found
	}
	equal(t, "jobs of an order", find("4711"), []string{"early survey: ready", "lamp: done", "late survey: ready"})
	equal(t, "count of a customer", get(s.api.Count(ctx, client.Filter{Group: "ada"}, depot))(t).Total, 3)
	equal(t, "erased jobs", get(s.api.Erase(ctx, "ada", depot))(t).Jobs, 3)
	equal(t, "jobs of an erased order", find("4711"), nil)
	must(t, s.handOn("depot.pack", "desk", "depot.survey", "new survey"))
	equal(t, "jobs of another order", find("4712"), []string{"desk: done", "new survey: ready"})
}

// claim returns the next job of the queue "claims" with a key.
func (s *level7Stock) claim(body, key string) {
	s.t.Helper()
	claims := s.in("claims")
	claims.act("ReturnMessage", claims.lease(body), fields{"Claim": fields{"MessageDeduplicationId": key, "IfExists": "once"}})
}

// storeClaims leaves a job that has claimed its key, a duplicate that waits for it, and a job that
// runs without a key.
func (s *level7Stock) storeClaims() {
	s.create("claims", client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour})
	s.add("claims", client.Message{Body: "original"})
	s.claim("original", "invoice")
	s.receive("claims", "original")
	s.add("claims", client.Message{Body: "duplicate"})
	s.claim("duplicate", "invoice")
	s.add("claims", client.Message{Body: "keyless"})
	s.claim("keyless", "")
}

func (s *level7Stock) useClaims() {
	_, isClaimed := s.receive("claims", "keyless")[0].SystemAttributes["Claimed"]
	equal(s.t, "a job without a key needs no further claim", isClaimed, true)
	s.receiveNothing("claims", "the duplicate waits for the original")
	again := s.send("claims", client.Message{Body: "again", Key: "invoice", IfExists: client.IfExistsOnce})
	equal(s.t, "send with a claimed key", again, client.Sent{MessageID: s.ids["original"], Duplicate: true})

	s.returnJob("claims", s.job("original"), client.ReturnOptions{})
	s.finish("claims", "original", "paid")
	s.waitReady("claims", 1)
	s.claim("duplicate", "invoice")
	equal(s.t, "result of a duplicate", s.peek("claims", s.job("duplicate")).Result, "paid")
}

// storeInterruptions leaves two leased jobs that should end: one is replaced, and one is stopped.
func (s *level7Stock) storeInterruptions() {
	builds := s.in("builds")
	s.create(builds.queue, client.QueueSettings{VisibilityTimeout: hour, KeepFinished: hour, Interruptible: true})
	for body, branch := range map[string]string{"old commit": "main", "stopped": "topic"} {
		s.add(builds.queue, client.Message{Body: body, Key: branch, IfExists: client.IfExistsReplace})
		s.receipts[body] = builds.lease(body).ReceiptHandle
	}
	s.add(builds.queue, client.Message{Body: "new commit", Key: "main", IfExists: client.IfExistsReplace})
	builds.stop("topic")
}

func (s *level7Stock) useInterruptions() {
	s.receiveNothing("builds", "the interrupted job is still leased")
	interrupted := []string{"stopped", "old commit"}
	for _, body := range interrupted {
		s.returnJob("builds", s.job(body), client.ReturnOptions{})
	}
	s.receiveSoon("builds", "new commit")
	for _, body := range interrupted {
		equal(s.t, "state of the interrupted job "+body, s.peek("builds", s.job(body)).State, client.Cancelled)
	}
}

// storeAuditDetails leaves records that name an action, a setting and a job.
func (s *level7Stock) storeAuditDetails() {
	s.create("audited", client.QueueSettings{})
	for _, update := range []client.QueueUpdate{{Paused: new(true)}, {MaxLength: new(int64(100))}} {
		get(s.api.UpdateQueue(s.t.Context(), s.n("audited"), update))(s.t)
	}
	s.add("audited", client.Message{Body: "unwanted"})
	s.returnJob("audited", s.job("unwanted"), client.ReturnOptions{Dead: true})
}

func (s *level7Stock) useAuditDetails() {
	var got []string
	for _, r := range collect(s.t, admin.New(s.api).Audit(s.t.Context(), admin.AuditFilter{Queue: s.n("audited")})) {
		got = append(got, strings.Join(slices.Concat([]string{r.Action}, r.Changes, r.MessageIDs), " "))
	}
	equal(s.t, "audit trail of a queue", got, []string{
		"create_queue", "pause_queue paused=1", "update_queue max_length=100", "return_messages " + s.ids["unwanted"],
	})
}

func (s *level7Stock) registeredUser() *client.Client {
	return s.c.connect(client.Config{Username: s.n("visitor"), Password: userPassword})
}

// storeRegisteredUser leaves a self-registered user with a queue.
func (s *level7Stock) storeRegisteredUser() {
	s.register("visitor", userPassword)
	get(s.registeredUser().CreateQueue(s.t.Context(), s.n("public"), client.QueueSettings{}))(s.t)
}

func (s *level7Stock) useRegisteredUser() {
	t, ctx, visitor := s.t, s.t.Context(), s.registeredUser()
	get(visitor.Send(ctx, s.n("public"), client.Message{Body: "welcome"}))(t)
	_, err := visitor.Send(ctx, s.n("audited"), client.Message{Body: "intruder"})
	equal(t, "send of a self-registered user to another queue", codeOf(err), client.CodeForbidden)
	_, err = s.api.CreateQueue(ctx, s.n("leaky"), client.QueueSettings{DeadLetterQueue: s.n("public")})
	equal(t, "dead letters for a self-registered user", codeOf(err), client.CodeInvalid)
}
