package fsm

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// TestLimits sets each limited count to its limit. The next command must fail with the limit and
// the current number, and change nothing. With one fewer, it must succeed.
func TestLimits(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q \"a\" \"b\"\nreceive q\ncreate-api-key k\n----\n")
	state := s.fsm.state
	for _, test := range []struct {
		code  string
		limit int
		set   func(n int) // pretends that there are n
		op    *fsmpb.Command
	}{
		{errcode.TooManyQueues, limits.MaxQueues, func(n int) { pad(state.queues, n) },
			&fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: "one-more"}}}},
		{errcode.TooManyUsers, limits.MaxUsers, func(n int) { pad(state.accounts.Users, n) },
			&fsmpb.Command{Op: &fsmpb.Command_RegisterUser{RegisterUser: &fsmpb.RegisterUser{Name: "one-more"}}}},
		{errcode.TooManyAPIKeys, limits.MaxAPIKeys, func(n int) { pad(state.accounts.APIKeys, n) },
			&fsmpb.Command{Op: &fsmpb.Command_CreateApiKey{CreateApiKey: &fsmpb.CreateAPIKey{Name: "one-more", Hash: hashOf("one-more")}}}},
		{errcode.TooManyJoinTokens, limits.MaxJoinKeys, func(n int) {
			state.accounts.Keys = &fsmpb.Keys{}
			for i := range n {
				state.accounts.Keys.JoinKeys = append(state.accounts.Keys.JoinKeys, &fsmpb.JoinKey{Id: fmt.Sprint(i), Key: []byte("key")})
			}
		}, &fsmpb.Command{Op: &fsmpb.Command_PutJoinKey{PutJoinKey: &fsmpb.PutJoinKey{JoinKey: &fsmpb.JoinKey{Id: "one-more", Key: []byte("key")}}}}},
		{errcode.TooManyTasks, limits.MaxTasks, func(n int) {
			state.tasks = make([]*fsmpb.Task, n)
			for i := range n {
				state.tasks[i] = &fsmpb.Task{Id: uint64(i)}
			}
		}, &fsmpb.Command{Op: &fsmpb.Command_CreateTask{CreateTask: &fsmpb.CreateTask{Queue: "q", Filter: &fsmpb.MessageFilter{}}}}},
		{errcode.TooManyQuotas, limits.MaxQuotas, func(n int) {
			state.quotas.Sorted = nil
			for i := range n {
				state.quotas.Sorted = append(state.quotas.Sorted, state.quotas.Add(&fsmpb.Quota{Prefix: fmt.Sprintf("%05d", i)}))
			}
		}, limitBytes("team.", 1)},
		{errcode.TooManySets, limits.MaxSets, func(n int) {
			clear(state.sets.byID)
			for i := range uint64(n) {
				state.sets.byID[1<<32+i] = nil
			}
		}, createSet("one-more", "q")},
		{errcode.TooManySchedules, limits.MaxSchedules + limits.MaxQueues, func(n int) {
			state.schedules.List = slices.Repeat([]*fsmpb.Schedule{{Name: "of-a-customer"}}, n)
		}, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{
			Schedule: &fsmpb.Schedule{Name: "q", Queue: "q", Message: &fsmpb.NewMessage{}},
		}}}},
		{errcode.TooManySchedules, limits.MaxSchedules, func(n int) {
			state.schedules.List = make([]*fsmpb.Schedule, n)
			for i := range n {
				state.schedules.List[i] = &fsmpb.Schedule{Name: fmt.Sprintf("%05d", i)}
			}
		}, &fsmpb.Command{Op: &fsmpb.Command_CreateSchedule{CreateSchedule: &fsmpb.CreateSchedule{Schedule: &fsmpb.Schedule{Name: "one-more", Queue: "q", Message: &fsmpb.NewMessage{}}}}}},
	} {
		test.op.Principal = s.admin
		test.set(test.limit)
		before := lasting(s.fsm)
		e := s.apply(test.op).GetError()
		if e.GetCode() != test.code || e.GetCount() != uint64(test.limit) || e.GetLimit() != uint64(test.limit) {
			t.Errorf("%s: at the limit the answer is %v", test.code, e)
		}
		if got := lasting(s.fsm); got != before {
			t.Errorf("%s: a refused command changed\n%s", test.code, firstDifference(got, before))
		}
		test.set(test.limit - 1)
		r := s.apply(test.op)
		if r.Error != nil {
			t.Errorf("%s: below the limit the answer is %v", test.code, r.Error)
		}
	}
}

// TestLimitsOfClientSessions sets each count to its limit. A new operation must be rejected and change nothing, while stored results
// stay. With one fewer, the same operation must succeed.
func TestLimitsOfClientSessions(t *testing.T) {
	for _, test := range []struct {
		name           string
		limit          int
		count          func(all, own *clientUse) *int
		known, another string // results of a new operation in a session that exists, and in a new one of another caller
	}{
		{"all sessions", limits.MaxClientSessions, func(all, _ *clientUse) *int { return &all.sessions }, "ok", "full"},
		{"own sessions", limits.MaxClientSessions / 4 * 3, func(_, own *clientUse) *int { return &own.sessions }, "ok", "ok"},
		{"all results", limits.MaxClientResults, func(all, _ *clientUse) *int { return &all.results }, "full", "full"},
		{"own results", limits.MaxClientResults / 4 * 3, func(_, own *clientUse) *int { return &own.results }, "full", "ok"},
	} {
		s := newScenario(t)
		s.run("create-queue q\ncreate-api-key k\nmerged q old/1 1:send:a\n----\n")
		count := test.count(&s.fsm.state.clients.all, s.fsm.state.clients.byCaller[s.admin.User])
		want := func(n int, command, result string) {
			t.Helper()
			*count = n
			before := lasting(s.fsm)
			got := s.command(command)
			if !strings.HasPrefix(got, map[string]string{"ok": "m", "repeated": "repeated m1", "full": "error " + errcode.SessionsFull}[result]) {
				t.Errorf("%s at %d: %s gets %s, want %s", test.name, n, command, got, result)
			}
			if after := lasting(s.fsm); result != "ok" && after != before {
				t.Errorf("%s: %s changed\n%s", test.name, command, firstDifference(after, before))
			}
		}
		want(test.limit, "merged q new/1 1:send:b", "full")
		want(test.limit, "merged q old/1 1:send:a", "repeated")
		want(test.limit, "merged q old/1 2:send:c", test.known)
		want(test.limit, "merged q new/1 1:send:d as=k1", test.another)
		want(test.limit, "merged q old/2 3:send:e", "ok") // it closes a result first
		want(test.limit-1, "merged q new/1 1:send:b", "ok")
	}
}

// At the limit, a receive returns no messages. A worker that only deletes together with its next
// receive must still be able to end leases.
func TestReceiveAtTheLeaseLimit(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q max=100000000\nsend q \"a\" \"b\" \"c\"\nreceive q max=2\n----\n")
	receive := func(receipt *fsmpb.Receipt) *fsmpb.ReceiveResult {
		t.Helper()
		r := s.apply(&fsmpb.Command{Principal: s.admin, Op: &fsmpb.Command_ReceiveMessage{
			ReceiveMessage: &fsmpb.ReceiveMessage{Queue: "q", Max: 10, Delete: []*fsmpb.Receipt{receipt}},
		}})
		if r.Error != nil || len(r.GetReceive().DeleteErrors) != 1 {
			t.Fatalf("the receive returned %v, want the result of one delete", r)
		}
		return r.GetReceive()
	}
	leases := &s.fsm.state.queues["q"].Rec.Leased
	wantReady := func(want int64) {
		t.Helper()
		if n, _ := s.fsm.ReadyMessages("q"); n != want {
			t.Errorf("%d messages can be received, want %d", n, want)
		}
	}
	*leases = limits.MaxLeasesPerQueue + 1
	if r := receive(s.receipts[0]); r.DeleteErrors[0].Code != "" || len(r.Deliveries) != 0 {
		t.Errorf("with the limit reached after the delete: %v, want a delete and no message", r)
	}
	wantReady(0)
	if got := s.command("receive q"); got != "nothing\n" {
		t.Errorf("at the limit: %s", got)
	}
	if r := receive(s.receipts[1]); r.DeleteErrors[0].Code != "" || len(r.Deliveries) != 1 {
		t.Errorf("with room for one lease after the delete: %v, want a delete and one message", r)
	}
	*leases = limits.MaxLeasesPerQueue - 1
	s.command("send q d e")
	wantReady(1)
}

// A search examines limits.MaxPeekExamined queues for one page, and the next page goes on after them.
func TestLimitOfASearch(t *testing.T) {
	d := newDriver(t, t.TempDir())
	defer d.close()
	names := make([]string, limits.MaxPeekExamined+1)
	for i := range names {
		names[i] = fmt.Sprintf("q%05d", i)
	}
	d.applyEach(names, createQueue)
	last := names[limits.MaxPeekExamined-1:]
	d.applyEach(last, func(queue string) *fsmpb.Command { return sendAll(queue, &fsmpb.NewMessage{Key: "k"}) })
	search := &fsmpb.FindJobs{Key: "k"}
	for i, next := range []string{last[0], ""} {
		found := d.query(&fsmpb.Query{Op: &fsmpb.Query_FindJobs{FindJobs: search}}).GetFound()
		if search.After = found.Next; len(found.Jobs) != 1 || found.Jobs[0].Queue != last[i] || found.Next != next {
			t.Fatalf("page %d is %v, want the job in %s and then %q", i+1, found, last[i], next)
		}
	}
}

// limits.MaxFollowUps jobs fit into an empty queue with half that max_length, and never into a shorter one.
func TestLimitOfFollowUps(t *testing.T) {
	s := newScenario(t)
	s.run(fmt.Sprintf("create-queue q\ncreate-queue half max=%d\nsend q a\nreceive q\n----", limits.MaxFollowUps/2-1))
	command, before := "delete-and-send q r1 overflow=true"+strings.Repeat(" half:job", limits.MaxFollowUps), lasting(s.fsm)
	if got, want := s.command(command), fmt.Sprintf("job %d: error %s\n", limits.MaxFollowUps-1, errcode.NeverFits); got != want {
		t.Errorf("the answer is %q, want %q", got, want)
	}
	if got := lasting(s.fsm); got != before {
		t.Errorf("a rejected command changed\n%s", firstDifference(got, before))
	}
	s.command(fmt.Sprint("update-queue half max=", limits.MaxFollowUps/2))
	if answer, got := s.command(command), s.command("show half"); !strings.HasPrefix(got, fmt.Sprintf("ready=%d ", limits.MaxFollowUps)) {
		t.Errorf("after the answer %.60q, the queue has %s", answer, got)
	}
}

// pad adds empty entries to a map until it has n, or removes them again.
func pad[V any](m map[string]V, n int) {
	var none V
	for i := 0; len(m) < n; i++ {
		m[fmt.Sprint("\x00", i)] = none
	}
	for i := 0; len(m) > n; i++ {
		delete(m, fmt.Sprint("\x00", i))
	}
}

// lasting lists the keys that a rejected or undone command must not change: all except the clock and the audit trail.
func lasting(f *FSM) string {
	var kept []string
	for line := range strings.Lines(contents(f)) {
		var key []byte
		var hash string
		if _, err := fmt.Sscanf(line, "%q %s", &key, &hash); err != nil {
			panic(err)
		}
		isTimer := key[0] == 'd' && store.ParseDue(key).Kind == store.DueAudit
		if key[0] != 'l' && !isTimer && !bytes.Equal(key, store.ClockKey()) {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "")
}
