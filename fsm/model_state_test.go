package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// wantState compares everything that a replica has stored and published with the model.
func (m *model) wantState(t *rapid.T, f *FSM) {
	t.Helper()
	if got, want := storedState(t, f), m.state(); got != want {
		t.Fatalf("the state is not the model's: %s", firstDifference(got, want))
	}
	for name, q := range m.queues {
		m.wantDeliverable(t, f, name, q)
	}
	m.wantGroups(t, f)
	m.wantTopics(t, f)
	m.wantLimiters(t, f)
	m.wantQuotas(t, f)
	m.wantClientUses(t, f)
	if f.Level() != m.level {
		t.Fatalf("the level is %d, the model's %d", f.Level(), m.level)
	}
	if f.Now() != m.now {
		t.Fatalf("the clock is %d, the model's %d", f.Now(), m.now)
	}
	if f.Paused() != m.paused || m.paused && f.NextDue() <= m.now {
		t.Fatalf("paused is %t with a timer at %d, and %t in the model", f.Paused(), f.NextDue(), m.paused)
	}
	if d, ok := m.firstDue(); ok && !m.paused && f.NextDue() != d.At {
		t.Fatalf("the next due time is %d, the model's %d", f.NextDue(), d.At)
	}
}

const (
	finishedCounters = "finished in %d: %d with %d notes, %d to trim, %d trimmed; %d members"
	noticeOfQueue    = "notice of %d: %x"
	controlOfJob     = "control of %d/%d: stop %x, rollback %x, given up %v, deadline %d, %d restarts, content %.200q"
	messageExtras    = "extras of %d/%d: sender %d, keep %d, joined %q, member of %d, progress %q, key %q, claimed %v"
)

// state formats the model as sorted lines, one for each item.
func (m *model) state() string {
	lines := append(m.setLines(), fmt.Sprintf("next id %d", m.nextID))
	for name, q := range m.queues {
		lines = append(lines, fmt.Sprintf("queue %d %s %x, created %d: %d ready, %d delayed, %d leased, %d dead", q.id, name,
			encode(q.settings), q.createdMS, q.count("ready"), q.count("delayed"), q.count("leased"), q.count("dead")))
		notes, members := 0, uint64(0)
		for _, x := range q.finished {
			if lines = append(lines, x.finishedLine(q.id)); x.place == "moved" {
				notes++
			}
		}
		for _, t := range m.sets {
			members += t.openIn(q)
		}
		lines = append(lines, fmt.Sprintf(finishedCounters, q.id, len(q.finished), notes, q.toTrim, q.trimmed, members))
		lines = slices.Concat(lines, q.jobLines(), q.rateLines(), q.flowLines(), q.topicLines(), q.limiterLines(), q.outputLines(), q.scheduleLines())
		for _, n := range q.notices {
			lines = append(lines, fmt.Sprintf(noticeOfQueue, q.id, encode(n)))
		}
		for _, k := range q.keys {
			lines = append(lines, k.line(q.id))
		}
		for _, x := range q.messages {
			keep, set := uint32(0), uint64(0)
			if x.keepS != nil {
				keep = *x.keepS + 1
			}
			if x.member != nil {
				set = x.member.Id
			}
			lines = append(lines, fmt.Sprintf(messageExtras, q.id, x.number, x.sender, keep, x.set, set, x.output, x.key, x.claimed))
			lines = append(lines, fmt.Sprintf(controlOfJob, q.id, x.number,
				encode(x.shownStop()), encode(x.shownRollback()), x.givenUp, x.deadlineMS(), x.restarts, x.content))
			if x.unconfirmed && x.place == "leased" {
				lines = append(lines, fmt.Sprintf("unconfirmed %d/%d", q.id, x.number))
			}
			if x.diedMS != 0 {
				lines = append(lines, fmt.Sprintf("dead letter %d/%d since %d", q.id, x.number, x.diedMS))
			}
			if x.diedMS != 0 && !x.outlived {
				lines = append(lines, fmt.Sprintf("retention of %d/%d from %d", q.id, x.number, x.diedMS))
			}
			lines = append(lines, fmt.Sprintf("message %d/%d of %q with %d %s at %d, sent %d, %d bytes, %d deliveries, %d attempts since %d, received %d by %q, from %q, kept %v, there since %d, failed %x", q.id, x.number,
				x.group, x.priority, x.place, x.atMS, x.sentMS, len(x.content), x.deliveries, x.attempts, x.firstMS, x.receivedMS, x.worker, x.source, x.kept, x.sinceMS, encode(&fsmpb.Failures{Failures: x.failures})))
		}
	}
	for _, u := range m.users {
		lines = append(lines, userLine(u))
	}
	for _, k := range m.keys {
		lines = append(lines, fmt.Sprintf("API key %x", encode(k)))
	}
	for _, issuer := range m.issuers {
		lines = append(lines, fmt.Sprintf("issuer %x", encode(issuer)))
	}
	for _, t := range m.tasks {
		lines = append(lines, fmt.Sprintf("task %x", encode(t)))
	}
	for _, r := range m.schedules {
		lines = append(lines, fmt.Sprintf("schedule %x", encode(r)))
	}
	for _, l := range m.lists {
		lines = append(lines, l.lines()...)
	}
	for name, l := range m.clients {
		lines = append(lines, l.line(name))
	}
	for _, r := range m.trail {
		lines = append(lines, fmt.Sprintf("audit %x", encode(r)))
	}
	for member := range m.member {
		lines = append(lines, "member "+member)
	}
	for d := range m.due {
		lines = append(lines, fmt.Sprintf("due %+v", d))
	}
	slices.Sort(lines)
	return strings.Join(lines, "\n")
}

func userLine(u *fsmpb.User) string {
	return fmt.Sprintf("user %d %s, version %d, %v, log-ins %x, created %d", u.Id, u.Name, u.Version, rightTexts(u.Can), encode(&fsmpb.User{Logins: u.Logins}), u.CreatedMs)
}

// storedState formats the store of a replica in the same way.
func storedState(t *rapid.T, f *FSM) string {
	t.Helper()
	r := f.Store().NewReader()
	defer r.Close()
	s := stored{t: t, r: r, lines: []string{fmt.Sprintf("next id %d", f.state.NextID)}}
	lower, upper := store.State()
	r.Scan(lower, upper, func(key, value []byte) bool {
		s.add(key, value)
		return true
	})
	slices.Sort(s.lines)
	return strings.Join(s.lines, "\n")
}

type stored struct {
	t     *rapid.T
	r     *store.Reader
	lines []string
}

func (s *stored) note(format string, args ...any) {
	s.lines = append(s.lines, fmt.Sprintf(format, args...))
}

// add formats one key of store/schema.go.
func (s *stored) add(key, value []byte) {
	switch key[0] {
	case 'q':
		q := decoded(s.t, value, &fsmpb.Queue{})
		s.note("queue %d %s %x, created %d: %d ready, %d delayed, %d leased, %d dead", q.Id, q.Name,
			encode(q.Settings), q.CreatedMs, q.Ready, q.Delayed, q.Leased, q.Dead)
		all := q.Finished
		s.note(finishedCounters, q.Id, all.GetCount(), all.GetNotes(), all.GetToTrim(), all.GetTrimmed(), q.Members)
		s.note(ratesOfQueue, q.Id, deliveriesIn(q.InPeriod), q.GroupRates.GetReviewFrom(), q.Pause.GetUntilMs())
		s.note(topicsOfQueue, q.Id, encode(q.Topics))
		s.note(limitsOfMember, q.Id, q.WaitingGroups, q.FullTargets, q.FullTargetWatch.GetJobs(), q.FullTargetWatch.GetStuck(), q.TurnsLeft, q.ClaimedGroup)
		s.addTickets(q.Id, 0, q.Limiter.GetLine())
	case store.GroupKey(0, 0)[0]:
		if decoded(s.t, value, &fsmpb.Group{}).Waits {
			s.note(waitingGroup, bigEndian(key[1:9]), store.Number(key))
		}
	case store.GroupRateKey(0, 0)[0]:
		r := decoded(s.t, value, &fsmpb.GroupRate{})
		s.note(rateOfGroup, bigEndian(key[1:9]), store.Number(key), deliveriesIn(r.Recent), r.Limited, r.DueMs, r.Pause.GetJob())
		s.addTickets(bigEndian(key[1:9]), store.Number(key), r.Line)
	case store.IndexOfKey(0, 0)[0]:
		e, _ := jobstate.DecodeIndexEntry(value)
		s.note(nameOfJob, bigEndian(key[1:9]), store.Number(key), e.Text, e.Ended)
	case 'S':
		set := decoded(s.t, value, &fsmpb.Set{})
		for _, open := range set.Open {
			s.note("set %d has %d open members in %d", set.Id, open.Count, open.Queue)
		}
		s.note("set %v", withPublicErrors(&fsmpb.Result{Value: &fsmpb.Result_Set{Set: queuestate.WithoutQueues(set)}}).GetSet())
	case 'I':
		for _, issuer := range decoded(s.t, value, &fsmpb.IssuerList{}).Issuers {
			s.note("issuer %x", encode(issuer))
		}
	case 'E':
		if !store.IsNameSlot(key) { // Verify compares the names with the entries
			s.note(entryOfJob, bigEndian(key[1:9]), bigEndian(key[9:17]), bigEndian(key[17:]), value)
		} else if bigEndian(key[17:]) == store.TriesSlot {
			s.note(triesOfJob, bigEndian(key[1:9]), bigEndian(key[9:17]), value)
		}
	case 'D':
		s.note(noticeOfQueue, bigEndian(key[1:9]), value)
	case 'M':
		s.note("message of set %d: %x", bigEndian(key[1:]), value)
	case 'e':
		if m := s.state(bigEndian(key[1:9]), store.Number(key)); m.Flags&jobstate.LargeResult == 0 {
			s.t.Fatalf("the result under %q belongs to no job", key)
		}
	case 'm':
		s.addMessage(bigEndian(key[1:9]), store.Number(key), decoded(s.t, value, &fsmpb.Message{}))
	case 't':
		if key[9] == byte(queuestate.Rated) { // Verify compares it with the records
			return
		}
		if key[9] == byte(jobstate.Restarted) {
			s.note("retention of %d/%d from %d", bigEndian(key[1:9]), store.Number(key), store.TimelineTime(key))
			return
		}
		if line := fsmpb.MessageState(key[9]); line == jobstate.FinishedLine || line == jobstate.EarlyLine {
			j, _ := jobstate.DecodeFinished(line, key, value)
			j.Bytes = 0 // Verify compares them with the job
			if m := s.state(bigEndian(key[1:9]), j.Number); m.State <= jobstate.Dead || m.FinishedJob() != j || !slices.Contains(j.Lines(), line) {
				s.t.Fatalf("%q belongs to no finished job; the state is %+v", key, m)
			}
			return
		}
		if key[9] == byte(jobstate.Taken) {
			if v, ok := s.r.Get(store.KeyKey(bigEndian(key[1:9]), string(value))); !ok || bigEndian(v[:8]) != store.Number(key) {
				s.t.Fatalf("%q with the value %q belongs to no deduplication key", key, value)
			}
			return
		}
		v, _ := s.r.Get(store.StateKey(bigEndian(key[1:9]), store.Number(key)))
		if m, ok := jobstate.Decode(0, v); !ok || byte(m.State) != key[9] || m.At != store.TimelineTime(key) {
			s.t.Fatalf("%q belongs to no message; the state is %+v", key, m)
		}
	case 'r', 's', 'x':
		queue := bigEndian(key[1:9])
		number := store.Number(key)
		if key[0] == 'r' {
			number = jobstate.NumberIn(jobstate.Ready, key, value)
		}
		m := s.state(queue, number)
		content, ok := s.r.Get(store.MessageKey(queue, number))
		if ok == (m.State == jobstate.Moved) || key[0] == 'r' && m.State != jobstate.Ready || key[0] == 'x' && !m.Failed {
			s.t.Fatalf("%q belongs to no message", key)
		}
		if key[0] == 's' && m.Replacement != (jobstate.Replacement{}) {
			s.note(replacementOfJob, queue, number, m.Position, m.ReplacedBy, m.WaitsFor, m.DueMS)
		}
		if key[0] == 's' && m.Live.End != 0 {
			s.addOutput(queue, m)
		}
		if key[0] == 's' && m.State > jobstate.Dead {
			s.addFinished(queue, m, decoded(s.t, content, &fsmpb.Message{}))
		}
	case 'v':
		k, ok := jobstate.DecodeTakenKey(value)
		if !ok {
			s.t.Fatalf("the deduplication key %q has the value %x", key, value)
		}
		if _, listed := s.r.Get(store.TimelineKey(bigEndian(key[1:9]), byte(jobstate.Taken), k.Moment().At, k.Number)); listed != (k.Until != 0) {
			s.t.Fatalf("the deduplication key %q of message %d until %d is in the timeline: %v", key, k.Number, k.Until, listed)
		}
		s.lines = append(s.lines, (&modelKey{text: string(key[9:]), number: k.Number, untilMS: k.Until}).line(bigEndian(key[1:9])))
	case 'u':
		s.lines = append(s.lines, userLine(decoded(s.t, value, &fsmpb.User{})))
	case 'a':
		s.note("API key %x", value)
	case 'b':
		s.addClient(decoded(s.t, value, &fsmpb.ClientSession{}))
	case 'o':
		c := decoded(s.t, value, &fsmpb.Scope{})
		s.lines = append(s.lines, listLine(c))
	case 'h':
		record := decoded(s.t, value, &fsmpb.StoredResults{})
		for _, r := range record.Results {
			s.lines = append(s.lines, recordLine(bigEndian(key[1:9]), record.BornMs, r.Number, r.Name, r.RequestHash, decoded(s.t, r.Result, &fsmpb.Result{})))
			i, ok := s.r.Get(store.ResultOfKey(bigEndian(key[1:9]), r.Name))
			usedAgain := len(r.RequestHash) == 0 && bigEndian(i) > bigEndian(key[9:]) // an attempt ID
			if ok && (r.Number != 0 || bigEndian(i) != bigEndian(key[9:]) && !usedAgain) {
				s.t.Fatalf("the name %x of record %x leads to %x", r.Name, key, i)
			}
		}
	case 'i':
		if _, ok := s.r.Get(store.ResultKey(bigEndian(key[1:9]), bigEndian(value))); !ok {
			s.t.Fatalf("the name %x leads nowhere", key)
		}
	case 'j':
		s.note("task %x", encode(withPublicErrors(showTask(decoded(s.t, value, &fsmpb.Task{}))).GetTask()))
	case 'l':
		s.note("audit %x", value)
	case 'y':
		r := decoded(s.t, value, &fsmpb.Schedule{})
		r.Error, _, _ = strings.Cut(r.Error, ".")
		s.note("schedule %x", encode(r))
	case store.CustomerScheduleKey(0, "")[0]:
		r := decoded(s.t, value, &fsmpb.Schedule{})
		r.Error, _, _ = strings.Cut(r.Error, ".")
		s.note(scheduleOfCustomer, bigEndian(key[1:9]), encode(r))
	case 'p':
		s.note("member %s", key[1:])
	case 'd':
		s.note("due %+v", store.ParseDue(key))
	}
}

// state reads the record of a message's state, if it has one.
func (s *stored) state(queue, number uint64) (m jobstate.Message) {
	if v, ok := s.r.Get(store.StateKey(queue, number)); ok {
		if m, ok = jobstate.Decode(number, v); !ok {
			s.t.Fatalf("the state of message %d/%d is %x", queue, number, v)
		}
	}
	return m
}

// addFinished checks that a finished job or a note is in its timelines. A note has an empty content.
func (s *stored) addFinished(queue uint64, m jobstate.Message, content *fsmpb.Message) {
	for _, line := range m.FinishedJob().Lines() {
		if _, ok := s.r.Get(m.FinishedJob().Key(queue, line)); !ok {
			s.t.Fatalf("the finished job %+v is not in the timeline %d", m, line)
		}
	}
	failures, _ := s.r.Get(store.FailuresKey(queue, m.Number))
	large, _ := s.r.Get(store.OutputKey(queue, m.Number))
	x := modelMessage{
		number: m.Number, sender: cmp.Or(m.Sender, content.Sender), place: placeOf(m.State), sinceMS: m.Since, atMS: m.At,
		diedHere: m.Flags&jobstate.DiedHere != 0, output: m.Output + string(large), failures: decoded(s.t, failures, &fsmpb.Failures{}).Failures,
	}
	s.lines = append(s.lines, x.finishedLine(queue))
}

// addMessage checks that a message is in exactly one list, that of its state.
func (s *stored) addMessage(queue, number uint64, content *fsmpb.Message) {
	m := s.state(queue, number)
	if m.State > jobstate.Dead { // see addFinished
		return
	}
	if !m.Stored {
		m = jobstate.ReadySinceSent(number, content)
	}
	s.note(messageExtras, queue, number, content.Sender, m.Keep, content.Set, m.Set, m.Output, content.Key, content.Claimed)
	s.note(controlOfJob, queue, number, encode(m.ShownStop()), encode(m.ShownRollback()), m.MustEnd, m.DeadlineMS, m.Restarts, content.Content)
	if w := m.Waiting(); w != nil {
		s.note(waitOfJob, queue, number, encode(w), m.IsEndless())
	}
	if m.Unconfirmed && m.State == jobstate.Leased {
		s.note("unconfirmed %d/%d", queue, number)
	}
	if content.Topic != "" {
		s.note(topicOfCopy, queue, number, content.Topic)
	}
	if content.DeadLetterMs != 0 {
		s.note("dead letter %d/%d since %d", queue, number, content.DeadLetterMs)
	}
	_, isReady := s.r.Get(store.ReadyKey(queue, jobstate.HashOfGroup(content.Group), m.Rank(), m.Ready().Number))
	_, isElsewhere := s.r.Get(store.TimelineKey(queue, byte(m.State), m.At, number))
	failures, failed := s.r.Get(store.FailuresKey(queue, number))
	if isReady != (m.State == jobstate.Ready) || isElsewhere == isReady || int32(m.Priority) != content.Priority || failed != m.Failed || int(m.Size) != len(content.Content) {
		s.t.Fatalf("message %d/%d does not match its state %+v; ready: %v, failed: %v", queue, number, m, isReady, failed)
	}
	s.note("message %d/%d of %q with %d %s at %d, sent %d, %d bytes, %d deliveries, %d attempts since %d, received %d by %q, from %q, kept %v, there since %d, failed %x", queue, number,
		content.Group, content.Priority, strings.ToLower(m.State.String()), m.At, content.SentMs, m.Size, m.Deliveries, m.Attempts, m.First, m.Received, m.Worker, m.Source, m.Kept, max(m.Since, content.SentMs), failures)
}

func bigEndian(b []byte) (n uint64) {
	for _, x := range b {
		n = n<<8 | uint64(x)
	}
	return n
}

func decoded[M proto.Message](t *rapid.T, b []byte, m M) M {
	if err := proto.Unmarshal(b, m); err != nil {
		t.Fatal(err)
	}
	return m
}
