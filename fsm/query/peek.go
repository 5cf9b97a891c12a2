package query

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/store"
)

// page collects the messages for one response to PeekMessages.
type page struct {
	v      *View
	queue  *fsmpb.Queue
	query  *fsmpb.PeekMessages
	set    uint64 // see setOfFilter
	traces traces
	result *fsmpb.PeekResult

	withFinished bool // a filter without a state also matches finished jobs
	discards     bool // the messages that match will be deleted or made dead
	onlyFailed   bool // they will be retried

	last     *fsmpb.PeekPosition // of the last examined message
	examined int
	read     int // bytes of contents
	size     int // bytes of the result
}

// Peek returns one message, or a page of those that match a filter. Its pages go through the lists
// of the states, so that they begin with the newest failures and the next deliveries. A job can
// change to a list that the pages have passed, so a listing that must be complete uses search.go.
func (v *View) Peek(by *access.Caller, c *fsmpb.PeekMessages) *fsmpb.QueryResult {
	if isSingle(c) {
		return v.peekOne(by, c)
	}
	v.freeze() // all records must match
	q, err := v.queueFor(by, fsmpb.Verb_RECEIVE, c.Queue)
	if err != nil {
		return &fsmpb.QueryResult{Error: err}
	}
	p := &page{v: v, queue: q, query: c, set: v.setOfFilter(c.Filter), result: &fsmpb.PeekResult{ReadMs: v.now()}, last: c.After}
	p.traces = tracesOf(c.Filter)
	p.fill()
	return &fsmpb.QueryResult{Value: &fsmpb.QueryResult_Peek{Peek: p.result}}
}

// listsOf returns the lists with the messages that a filter can match, in the order of a peek. Finished jobs match only a filter that
// names their state.
func listsOf(f *fsmpb.MessageFilter) []fsmpb.MessageState {
	switch {
	case f == nil || f.State == nil:
		return []fsmpb.MessageState{jobstate.Dead, jobstate.Leased, jobstate.Delayed, jobstate.Ready}
	case jobstate.IsFinished(*f.State):
		return []fsmpb.MessageState{jobstate.FinishedLine}
	case *f.State >= jobstate.Ready && *f.State <= jobstate.Dead:
		return []fsmpb.MessageState{*f.State}
	}
	return nil
}

// HasState reports whether a message in this state can match a filter.
func HasState(f *fsmpb.MessageFilter, state fsmpb.MessageState) bool {
	if f == nil || f.State == nil {
		return state <= jobstate.Dead
	}
	return *f.State == state || *f.State == fsmpb.MessageState_FINISHED && jobstate.IsFinished(state)
}

// isListed reports whether an item of a list has the state of the filter. Only the list of finished jobs has several states.
func (p *page) isListed(list fsmpb.MessageState, value []byte) bool {
	return list != jobstate.FinishedLine || len(value) > 0 && HasState(p.query.Filter, jobstate.FinishedFlags(value[0]).State())
}

// fill examines the messages after the position of the query until the page is full.
func (p *page) fill() {
	after := p.query.After
	for _, list := range listsOf(p.query.Filter) {
		switch {
		case p.result.Next != nil, after != nil && after.State < list:
		case after.GetState() == list:
			p.scan(list, after)
		default:
			p.scan(list, nil)
		}
	}
}

// scan examines the messages in one state. Ready messages come in the order of delivery, but one group after
// the other. Delayed and leased ones come by the end of their delay or lease, and dead and finished ones from
// newest to oldest.
func (p *page) scan(state fsmpb.MessageState, after *fsmpb.PeekPosition) {
	examine := func(key, value []byte) bool {
		at := &fsmpb.PeekPosition{State: state, Number: store.Number(key)}
		if state == jobstate.Ready {
			at.Group, at.Priority = store.ReadyGroup(key), int32(store.ReadyPriority(key))
		} else {
			at.AtMs = store.TimelineTime(key)
		}
		if state == jobstate.FinishedLine {
			at.UntilMs = store.SecondTime(key)
		}
		return p.examine(at, jobstate.NumberIn(state, key, value), p.isListed(state, value))
	}
	lower, upper := p.bounds(state)
	switch {
	case after == nil:
	case state == jobstate.FinishedLine:
		upper = store.FinishedKey(p.queue.Id, byte(state), after.AtMs, after.UntilMs, after.Number)
	case state == jobstate.Dead:
		upper = store.TimelineKey(p.queue.Id, byte(state), after.AtMs, after.Number)
	case state == jobstate.Ready:
		lower = append(store.ReadyKey(p.queue.Id, after.Group, int8(after.Priority), after.Number), 0)
	default:
		lower = append(store.TimelineKey(p.queue.Id, byte(state), after.AtMs, after.Number), 0)
	}
	if state >= jobstate.Dead {
		p.v.frozen.ScanBack(lower, upper, examine)
	} else {
		p.v.frozen.Scan(lower, upper, examine)
	}
}

// bounds returns the bounds for a scan over the messages in one state. Other ready messages than those of the
// filter's group are not between them.
func (p *page) bounds(state fsmpb.MessageState) (lower, upper []byte) {
	switch group := p.query.Filter.GetGroup(); {
	case state != jobstate.Ready:
		return store.Timeline(p.queue.Id, byte(state))
	case group != "":
		return store.ReadyAfter(p.queue.Id, jobstate.HashOfGroup(group), jobstate.MaxRank, 0)
	}
	return store.Ready(p.queue.Id)
}

// examine adds a message to the page if it matches. It returns false if the page is full.
func (p *page) examine(at *fsmpb.PeekPosition, number uint64, hasState bool) bool {
	if len(p.result.Messages) >= int(p.query.Limit) || p.examined == limits.MaxPeekExamined || p.read >= limits.MaxPeekBytes {
		p.result.Next = p.last
		return false
	}
	if p.examined++; !hasState {
		p.last = at
		return true
	}
	if m := p.find(number); m != nil {
		size := proto.Size(m)
		if p.size > 0 && p.size+size > limits.MaxReceiveBytes {
			p.result.Next = p.last
			return false
		}
		p.size += size
		p.result.Messages = append(p.result.Messages, m)
	}
	p.last = at
	return true
}

// find returns a message if it exists and matches the filter, or nil.
func (p *page) find(number uint64) *fsmpb.PeekedMessage {
	m, content, failures := p.match(number)
	if content == nil {
		return nil
	}
	return p.v.peeked(p.queue, &m, content, failures)
}

// match returns the records of a message, or no content unless it matches the filter. A text or an
// attribute rules out most messages. Otherwise it reads the content last, because that is the largest part.
func (p *page) match(number uint64) (m jobstate.Message, content *fsmpb.Message, failures []*fsmpb.Failure) {
	f := p.query.Filter
	if readsContent(f) {
		if content = p.content(number); content == nil {
			return m, nil, nil
		}
	}
	m, failures, ok := p.attempted(number)
	if !ok || !p.withFinished && !HasState(f, m.State) {
		return m, nil, nil
	}
	if content == nil {
		content = p.content(number)
	}
	return m, content, failures
}

// content returns the part of a message that never changes, or nil unless it matches the filter.
func (p *page) content(number uint64) *fsmpb.Message {
	record, ok := p.v.look(store.MessageKey(p.queue.Id, number))
	p.read += len(record)
	if !ok || !hasTraces(record, p.traces) {
		return nil
	}
	content := &fsmpb.Message{}
	if err := codec.Decode(slices.Clone(record), content); err != nil {
		p.v.reader.fatal(fmt.Errorf("message %d of queue %s: %w", number, p.queue.Name, err))
	}
	if !p.matches(content) {
		return nil
	}
	return content
}

// traces are bytes that the record of each matching message contains. Looking for them is much
// faster than decoding. Protobuf stores a string as it is, after its length, and the store returns
// records whole and decompressed.
type traces struct {
	values [][]byte
	texts  [][]byte // a record with a backslash can have them in another spelling
}

func tracesOf(f *fsmpb.MessageFilter) (t traces) {
	if f.GetGroup() != "" {
		t.values = append(t.values, codec.AppendText(nil, f.Group))
	}
	if f.GetSet() != "" {
		t.values = append(t.values, codec.AppendText(nil, f.Set))
	}
	for _, a := range f.GetAttributes() {
		t.values = append(t.values, codec.AppendText(nil, a.GetStringValue()+string(a.GetBinaryValue())))
	}
	if f.GetText() != "" {
		t.texts = append(t.texts, []byte(f.Text))
	}
	for _, text := range f.GetMoreTexts() {
		t.texts = append(t.texts, []byte(text))
	}
	return t
}

func hasTraces(record []byte, t traces) bool {
	isMissing := func(trace []byte) bool { return !bytes.Contains(record, trace) }
	return !slices.ContainsFunc(t.values, isMissing) &&
		(!slices.ContainsFunc(t.texts, isMissing) || bytes.IndexByte(record, '\\') >= 0)
}

// attempted returns the changing part of a message, and whether it matches the filter.
func (p *page) attempted(number uint64) (m jobstate.Message, failures []*fsmpb.Failure, ok bool) {
	m, f := p.v.messageState(p.queue.Id, number), p.query.Filter
	other := m.State != jobstate.Ready && f.GetGroup() != "" && f.GetGroup() != m.Group ||
		m.Stored && f.GetOpenIn() != 0 && (m.Set != f.GetOpenIn() || m.State >= jobstate.Dead)
	if other || !m.HasAttempt(f) || p.hasLeftItsSet(&m) {
		return m, nil, false
	}
	if m.Failed {
		failures = Get(p.v, store.FailuresKey(p.queue.Id, number), &fsmpb.Failures{}).GetFailures()
	}
	ok = FailuresMatch(failures, f.GetError(), p.discards) && (!p.onlyFailed || m.AwaitsRetry(failures))
	return m, failures, ok && p.hasEnteredInTime(&m) && HasErrorPattern(failures, f.GetErrorPattern())
}

// ReplacementLevel is the first level at which a replacement takes the place of the older job in its sets.
const ReplacementLevel = 8

// hasLeftItsSet reports whether the filter names a set, which counts the replacement of m instead of m.
func (p *page) hasLeftItsSet(m *jobstate.Message) bool {
	return p.query.Filter.GetSet() != "" && m.State == jobstate.Cancelled && m.ReplacedBy != 0 &&
		p.v.Cluster().GetLevel() >= ReplacementLevel
}

// LimitsSince reports whether a filter asks when a message has entered its state.
func LimitsSince(f *fsmpb.MessageFilter) bool {
	return f.GetSinceBeforeMs() != 0 || f.GetSinceAfterMs() != 0
}

func (p *page) hasEnteredInTime(m *jobstate.Message) bool {
	f := p.query.Filter
	if !LimitsSince(f) {
		return true
	}
	since := m.EnteredMS()
	if since == 0 {
		since = p.v.Message(p.queue.Id, m.Number).GetSentMs()
	}
	return since >= f.SinceAfterMs && (f.SinceBeforeMs == 0 || since < f.SinceBeforeMs)
}

// matches reports whether the part of a message that never changes matches the filter.
func (p *page) matches(m *fsmpb.Message) bool {
	f := p.query.Filter
	if f.GetSentBeforeMs() != 0 && m.SentMs >= f.GetSentBeforeMs() || m.SentMs < f.GetSentAfterMs() {
		return false
	}
	if f.GetSet() != "" && f.GetSet() != m.Set || p.set != 0 && p.set != m.SetId || f.GetOpenIn() != 0 && f.GetOpenIn() != m.SetId {
		return false
	}
	if f.GetGroup() != "" && f.GetGroup() != m.Group {
		return false
	}
	if !readsContent(f) {
		return true
	}
	content := &fsmpb.Content{}
	if err := codec.Decode(m.Content, content); err != nil {
		p.v.reader.fatal(fmt.Errorf("content of a message in queue %s: %w", p.query.Queue, err))
	}
	for _, wanted := range f.GetAttributes() {
		if !slices.ContainsFunc(content.Attributes, func(a *fsmpb.Attribute) bool { return hasValue(a, wanted) }) {
			return false
		}
	}
	isMissing := func(text string) bool { return !hasText(content.Body, text) }
	return !isMissing(f.GetText()) && !slices.ContainsFunc(f.GetMoreTexts(), isMissing)
}

func readsContent(f *fsmpb.MessageFilter) bool {
	return f.GetText() != "" || len(f.GetMoreTexts()) > 0 || len(f.GetAttributes()) > 0
}

// hasValue reports whether an attribute has the name and the value of another one, and its data type
// if that has one.
func hasValue(a, wanted *fsmpb.Attribute) bool {
	return a.Name == wanted.Name && (wanted.DataType == "" || a.DataType == wanted.DataType) &&
		a.GetStringValue() == wanted.GetStringValue() && string(a.GetBinaryValue()) == string(wanted.GetBinaryValue())
}

func (v *View) peeked(q *fsmpb.Queue, m *jobstate.Message, content *fsmpb.Message, failures []*fsmpb.Failure) *fsmpb.PeekedMessage {
	if !m.Stored {
		m.Extras = jobstate.ExtrasOf(content)
	}
	p := &fsmpb.PeekedMessage{
		Number: m.Number, Message: content, State: m.State, Attempts: m.Attempts, Failures: failures, Source: m.Source,
		KeepS: jobstate.KeepOf(q, m), WaitsFor: m.WaitsFor, ReplacedBy: m.ReplacedBy, Waiting: m.Waiting(), StepCount: uint32(m.Entries),
		Stop: m.ShownStop(), Restarts: m.Restarts, Rollback: m.ShownRollback(), Failed: m.AwaitsRetry(failures),
	}
	if m.State != jobstate.Moved {
		p.Version = m.Version()
	}
	if m.State < jobstate.Dead {
		p.Progress = m.Output
	}
	switch m.State {
	case jobstate.Delayed:
		p.UntilMs = m.DeadlineMS
		if !m.IsEndless() {
			p.UntilMs = cmp.Or(m.DueMS, m.At)
		}
	case jobstate.Leased:
		p.UntilMs, p.Worker = m.At, m.Worker
		if m.Since > m.Received {
			p.RenewedMs = m.Since
		}
	case jobstate.Done, jobstate.Cancelled, jobstate.Expired:
		p.UntilMs, p.Worker, p.ReceivedMs, p.Result = m.At, m.Worker, m.Received, m.Output
		if m.Flags&jobstate.LargeResult != 0 {
			result, _ := v.Get(store.OutputKey(q.Id, m.Number))
			p.Result = string(result)
		}
	}
	p.SinceMs = cmp.Or(m.EnteredMS(), content.SentMs)
	return p
}

// messageState returns the state of a message. One without a record was never received or delayed, or
// it does not exist.
func (v *View) messageState(queue, number uint64) jobstate.Message {
	key := store.StateKey(queue, number)
	value, ok := v.Get(key)
	if !ok {
		return jobstate.Message{Number: number}
	}
	m, ok := jobstate.Decode(number, value)
	if !ok {
		v.reader.fatal(fmt.Errorf("message state under %q is damaged", key))
	}
	return m
}
