package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/query"
)

var placeOrder = []string{"dead", "leased", "delayed", "ready"}

// query.HasState reports whether a message has the state of a filter. Without one, finished jobs do not match. Notes never do.
func (x *modelMessage) hasState(f *fsmpb.MessageFilter) bool {
	if f.State == nil {
		return slices.Contains(placeOrder, x.place)
	}
	return x.place != "moved" && x.place == placeOf(*f.State) || *f.State == fsmpb.MessageState_FINISHED && x.isFinished()
}

// peek returns the numbers of the messages that match a filter, in the order of PeekMessages.
func (q *modelQueue) peek(f *fsmpb.MessageFilter, set uint64, level uint32) (numbers []uint64) {
	found := slices.DeleteFunc(slices.Concat(q.messages, q.finished), func(x *modelMessage) bool { return !x.hasState(f) })
	slices.SortFunc(found, func(a, b *modelMessage) int {
		if a.isFinished() {
			return olderFinished(b, a)
		}
		place := cmp.Compare(slices.Index(placeOrder, a.place), slices.Index(placeOrder, b.place))
		inPlace := cmp.Or(cmp.Compare(a.atMS, b.atMS), cmp.Compare(a.number, b.number))
		if a.place == "ready" {
			inPlace = cmp.Or(cmp.Compare(jobstate.HashOfGroup(a.group), jobstate.HashOfGroup(b.group)), cmp.Compare(b.rank(), a.rank()), cmp.Compare(a.inLine(), b.inLine()))
		}
		if a.place == "dead" {
			inPlace = -inPlace
		}
		return cmp.Or(place, inPlace)
	})
	for _, x := range found {
		reason := ""
		if n := len(x.failures); n > 0 {
			reason = x.failures[n-1].Error
		}
		hasLeft := x.place == placeOf(jobstate.Cancelled) && x.replacedBy != 0 && level >= guestListLevel
		inSet := (f.Set == "" || f.Set == x.set && !hasLeft) && (f.OpenIn == 0 || x.member != nil && x.member.Id == f.OpenIn && x.inSet() == "open")
		since := cmp.Or(x.sinceMS, x.sentMS)
		if x.place == "leased" {
			since = x.receivedMS
		}
		isInTime := since >= f.SinceAfterMs && (f.SinceBeforeMs == 0 || since < f.SinceBeforeMs)
		if inSet && isInTime && (set == 0 || set == x.setID) && (f.Worker == "" || f.Worker == x.worker) && (f.Group == "" || f.Group == x.group) &&
			strings.HasPrefix(reason, f.Error) && x.attempts >= f.MinAttempts && (f.SentBeforeMs == 0 || x.sentMS < f.SentBeforeMs) &&
			(f.ErrorPattern == "" || f.ErrorPattern == query.ErrorPattern(reason)) && x.sentMS >= f.SentAfterMs && (f.WaitName == "" || x.wait.isFor(f.WaitName)) {
			numbers = append(numbers, x.number)
		}
	}
	return numbers
}

// firstReadyMS returns from when the age of a ready message counts.
func (x *modelMessage) firstReadyMS() int64 {
	if x.deliveries == 0 {
		return cmp.Or(x.readyMS, x.sinceMS)
	}
	return cmp.Or(x.readyMS, x.sentMS)
}

// wantOldest compares the age of the oldest ready message. With many of them, a sample may miss it.
func (q *modelQueue) wantOldest(t *rapid.T, f *FSM, name string) {
	var times []int64
	for _, x := range q.messages {
		if x.place == "ready" {
			times = append(times, x.firstReadyMS())
		}
	}
	if len(times) == 0 {
		times = []int64{0}
	}
	v := f.View()
	defer v.Close()
	if got := v.Queue(name).OldestMs; !slices.Contains(times, got) || len(times) <= query.OldestSample && got != slices.Min(times) {
		t.Fatalf("the oldest message of %s was first ready at %d, the model has %d", name, got, times)
	}
}

// wantPeek looks at the messages of a queue page by page, and compares them with the model.
func (m *model) wantPeek(t *rapid.T, f *FSM) {
	name := one(t, "peek at", []string{"a", "b"})
	q := m.queues[name]
	if q == nil {
		return
	}
	q.wantOldest(t, f, name)
	m.wantNeeds(t, f, name)
	filter := &fsmpb.MessageFilter{
		Worker: one(t, "by", []string{"", "", "w1"}), Error: one(t, "because", []string{"", "", "time", "lease_expired"}),
		MinAttempts: uint32(draw(t, "attempts", 0, 2)), Group: one(t, "of", []string{"", "", "g1", "g2"}),
	}
	if state := draw(t, "in", -2, 3); state >= 0 {
		filter.State = fsmpb.MessageState(state).Enum()
	}
	if len(q.finished) > 0 && rapid.Bool().Draw(t, "finished") {
		filter = &fsmpb.MessageFilter{State: fsmpb.MessageState(one(t, "as", []int{8, 4, 5, 6, 7})).Enum(), Group: filter.Group}
	}
	filter.Set = one(t, "in set", []string{"", "", "", "s1"})
	if draw(t, "old", 0, 3) == 0 {
		filter.SentBeforeMs = m.now - int64(draw(t, "age", 0, 10_000))
	}
	if draw(t, "new", 0, 3) == 0 {
		filter.SentAfterMs = one(t, "as new as", append(slices.Clone(q.messages), &modelMessage{sentMS: m.now})).sentMS
	}
	if draw(t, "entered", 0, 2) == 0 {
		limit := one(t, "side", []*int64{&filter.SinceBeforeMs, &filter.SinceAfterMs})
		*limit = one(t, "with", append(slices.Clone(q.all()), &modelMessage{sinceMS: m.now})).sinceMS
	}
	if q.waiting() > 0 && rapid.Bool().Draw(t, "waiting") {
		filter = &fsmpb.MessageFilter{WaitName: one(t, "for", []string{"x", "y"})}
	}
	m.wantSearch(t, f, filter)
	var got []uint64
	peek := &fsmpb.PeekMessages{Queue: name, Filter: filter, Limit: uint32(one(t, "limit", []int{1, 3, 1_000}))}
	for more := true; more; {
		v := f.View()
		page := v.Peek(&access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_RECEIVE, Pattern: name}}}, peek).GetPeek()
		v.Close()
		for _, p := range page.GetMessages() {
			got = append(got, p.Number)
			x := cmp.Or(q.find(p.Number), q.findFinished(p.Number))
			m.see(t, x, p)
			if x.edited && string(p.Message.Content) != string(x.content) {
				t.Fatalf("job %d has the content %.100q after its edit, the model has %.100q", p.Number, p.Message.Content, x.content)
			}
			if p.WaitsFor != x.waitsFor || p.ReplacedBy != x.replacedBy || p.UntilMs != cmp.Or(x.dueMS, x.atMS) && x.place != "dead" && !x.isEndless() ||
				!proto.Equal(p.Waiting, x.waiting()) || int(p.StepCount) != len(x.entries) || !proto.Equal(p.Rollback, x.shownRollback()) ||
				x.isEndless() && p.UntilMs != x.deadlineMS() || !proto.Equal(p.Stop, x.shownStop()) || p.Restarts != x.restarts ||
				p.Attempts != x.attempts || p.Progress+p.Result != x.output || p.SinceMs < x.sentMS || !proto.Equal(&fsmpb.Failures{Failures: p.Failures}, &fsmpb.Failures{Failures: x.failures}) {
				t.Fatalf("peek returned %v, the model has %+v", p, x)
			}
		}
		peek.After, more = page.GetNext(), page.GetNext() != nil
	}
	if want := q.peek(filter, m.idOfSet(filter.Set), m.level); fmt.Sprint(got) != fmt.Sprint(want) {
		t.Fatalf("peek with %v returned %v, the model has %v", filter, got, want)
	}
}
