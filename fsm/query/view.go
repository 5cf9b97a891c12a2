package query

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/access"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/internal/queuestate"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/fsm/store"
	"github.com/fastqueue/fastqueue/fsm/versions"
)

// View reads a consistent copy of the committed state. Any goroutine may open one. Close it soon,
// because an open view keeps old files on disk and delays Close of the state machine.
type View struct {
	reader *Reader
	closed bool          // the state machine was closed, and the view is empty
	frozen *store.Reader // reads the frozen state; nil before freeze

	lastLimiter *fsmpb.Queue // the latest result of limiterOf
}

// View opens a view of the current state. The view is empty if the state machine is closed.
func (rd *Reader) View() *View {
	v := rd.CurrentView()
	v.freeze()
	return v
}

// CurrentView opens a view that is not frozen yet: each read returns the latest record. It is
// cheaper than a frozen view.
func (rd *Reader) CurrentView() *View {
	rd.views.RLock()
	if rd.closed {
		rd.views.RUnlock()
		return &View{reader: rd, closed: true}
	}
	return &View{reader: rd}
}

// freeze makes all later reads show the current state. The store first passes its write buffer to
// Pebble.
func (v *View) freeze() {
	if v.frozen == nil && !v.closed {
		v.frozen = v.reader.store.NewReader()
	}
}

// IsFrozen reports whether all reads show the same state.
func (v *View) IsFrozen() bool { return v.frozen != nil }

// Close releases the view.
func (v *View) Close() {
	if v.IsFrozen() {
		v.frozen.Close()
	}
	if !v.closed {
		v.reader.views.RUnlock()
	}
}

// StateIsClosed reports whether the state machine was closed before the view was opened.
func (v *View) StateIsClosed() bool { return v.closed }

// Get returns the value under a key of the store.
func (v *View) Get(key []byte) ([]byte, bool) {
	switch {
	case v.closed:
		return nil, false
	case v.frozen == nil:
		return v.reader.store.Get(key)
	}
	return v.frozen.Get(key)
}

// look is Get for a value that is needed only until the next read.
func (v *View) look(key []byte) ([]byte, bool) {
	if v.closed || v.frozen == nil {
		return v.Get(key)
	}
	return v.frozen.Look(key)
}

// Scan calls f for the records from lower to below upper, until f returns false. It freezes the view,
// because iterators of Pebble do not see the write buffer.
func (v *View) Scan(lower, upper []byte, f func(key, value []byte) bool) {
	if v.freeze(); !v.closed {
		v.frozen.Scan(lower, upper, f)
	}
}

// scanFew is Scan for short ranges. It does not freeze the view.
func (v *View) scanFew(lower, upper []byte, f func(key, value []byte) bool) {
	if v.frozen == nil && !v.closed {
		v.reader.store.Scan(lower, upper, f)
	} else {
		v.Scan(lower, upper, f)
	}
}

// Cluster returns the cluster record, or nil before the first command was applied.
func (v *View) Cluster() *fsmpb.Cluster { return Get(v, store.ClusterKey(), &fsmpb.Cluster{}) }

// now returns the clock of the state in milliseconds.
func (v *View) now() int64 {
	b, ok := v.Get(store.ClockKey())
	if !ok {
		return 0
	}
	return int64(binary.BigEndian.Uint64(b))
}

// User returns a user, or nil.
func (v *View) User(name string) *fsmpb.User { return Get(v, store.UserKey(name), &fsmpb.User{}) }

// Message returns the content of a message, or nil if it was deleted.
func (v *View) Message(queue, number uint64) *fsmpb.Message {
	return Get(v, store.MessageKey(queue, number), &fsmpb.Message{})
}

// Members returns all members, sorted by ID.
func (v *View) Members() []*fsmpb.Member {
	lower, upper := store.Members()
	return Records(v, lower, upper, func() *fsmpb.Member { return &fsmpb.Member{} }, -1)
}

// Members is View.Members for callers that ask often. A view would move the write buffer to Pebble each time.
func (rd *Reader) Members() (all []*fsmpb.Member) {
	v := rd.CurrentView()
	defer v.Close()
	if !v.closed {
		lower, upper := store.Members()
		rd.store.Scan(lower, upper, func(key, value []byte) bool {
			all = append(all, &fsmpb.Member{})
			if err := codec.Decode(value, all[len(all)-1]); err != nil {
				rd.fatal(fmt.Errorf("record under %q: %w", key, err))
			}
			return true
		})
	}
	return all
}

// Keys returns the secrets that all members share, or nil before the first command was applied.
func (v *View) Keys() *fsmpb.Keys { return Get(v, store.KeysKey(), &fsmpb.Keys{}) }

// Queue returns a queue with the age of its oldest message, or nil.
func (v *View) Queue(name string) *fsmpb.QueueInfo {
	rec := Get(v, store.QueueKey(name), &fsmpb.Queue{})
	if rec == nil {
		return nil
	}
	return v.details(rec)
}

func (v *View) details(rec *fsmpb.Queue) *fsmpb.QueueInfo {
	q := queuestate.Info(rec)
	q.BlockedBy, q.Limiter = v.reader.blocker(rec.Name), v.limiterInfo(rec)
	q.OldestMs, q.NeededBy = v.oldestMS(rec), v.reader.published.Needs.Load().Of(rec)
	q.Subscribers, q.Keyless = v.reader.subscribers(rec.Name), isKeyless(rec)
	return q
}

// Queues returns the queues that match a query, sorted by name. It also reports whether there are more.
func (v *View) Queues(c *fsmpb.ListQueues) (queues []*fsmpb.QueueInfo, more bool) {
	return v.listQueues(&access.Caller{Can: []*fsmpb.Right{{Verb: fsmpb.Verb_LOOK, Pattern: rights.AnyQueue}}}, c)
}

// listQueues returns only the queues that the caller may look at.
func (v *View) listQueues(by *access.Caller, c *fsmpb.ListQueues) (queues []*fsmpb.QueueInfo, more bool) {
	showsVersions := c.Details && v.showsVersions()
	lower, upper := store.QueuesAfter(c.After)
	if c.Prefix > c.After {
		lower = store.QueueKey(c.Prefix)
	}
	v.Scan(lower, upper, func(key, value []byte) bool {
		if !strings.HasPrefix(store.QueueName(key), c.Prefix) {
			return false
		}
		if !by.May(fsmpb.Verb_LOOK, store.QueueName(key)) {
			return true
		}
		rec := &fsmpb.Queue{}
		if err := codec.Decode(value, rec); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		stored := rec.Settings
		by.HideAppTag(rec)
		if c.DeadLetterQueue != "" && rec.Settings.GetDeadLetterQueue() != c.DeadLetterQueue || !hasTag(rec.Settings, c.Tag) {
			return true
		}
		if rec.Settings.GetDeleteWhenIdleS() > 0 && !c.WithTemporary {
			return true
		}
		if more = len(queues) == int(c.Limit); !more {
			q := queuestate.Info(rec)
			by.ShowOrigin(rec, q)
			q.BlockedBy, q.Limiter = v.reader.blocker(rec.Name), v.limiterInfo(rec)
			if showsVersions {
				q.SettingsVersion = versions.OfQueue(stored, rec.Topics)
			}
			if c.Details {
				q.OldestMs, q.NeededBy = v.oldestMS(rec), v.reader.published.Needs.Load().Of(rec)
			} else { // 100,000 queues can have more than a GiB of them
				q.Settings.Tags, q.Settings.SqsAttributes, q.Settings.DeployRecord = nil, nil, nil
			}
			queues = append(queues, q)
		}
		return !more
	})
	return queues, more
}

// hasTag reports whether a queue has a tag. Without a value, any value matches. nil matches all queues.
func hasTag(settings *fsmpb.QueueSettings, tag *fsmpb.Tag) bool {
	matches := func(t *fsmpb.Tag) bool { return t.Name == tag.Name && (tag.Value == "" || t.Value == tag.Value) }
	return tag == nil || slices.ContainsFunc(settings.GetTags(), matches) || slices.ContainsFunc(settings.GetDeployRecord(), matches)
}

// FillMessages adds the contents and entries to the deliveries of a receive. It removes messages that were
// deleted in the meantime.
func (rd *Reader) FillMessages(r *fsmpb.ReceiveResult) {
	if len(r.GetDeliveries()) == 0 {
		return
	}
	v := rd.CurrentView()
	defer v.Close()
	if !v.closed {
		key, all := store.MessageKey(r.Queue, 0), make([]fsmpb.Message, len(r.Deliveries))
		rd.store.GetEach(len(r.Deliveries), func(i int) []byte { return store.WithNumber(key, r.Deliveries[i].Number) }, func(i int, value []byte) {
			if err := codec.Decode(value, &all[i]); err != nil {
				rd.fatal(fmt.Errorf("record under %q: %w", key, err))
			}
			r.Deliveries[i].Message = &all[i]
		})
	}
	kept := r.Deliveries[:0]
	for _, d := range r.Deliveries {
		queue := r.Queue
		if d.Message == nil && d.DeadLetterQueue != 0 {
			queue = d.DeadLetterQueue
			if d.Message = v.Message(d.DeadLetterQueue, d.Number); d.Message != nil {
				d.Message.DeadLetterMs = 0 // it was delivered before the move
			}
		}
		if d.Failed {
			all := Get(v, store.FailuresKey(queue, d.Number), &fsmpb.Failures{}).GetFailures()
			d.Failures = slices.DeleteFunc(all, func(f *fsmpb.Failure) bool { return f.Delivery >= d.Delivery })
		}
		if d.HasTries {
			d.Tries = Get(v, store.StepKey(queue, d.Number, store.TriesSlot), &fsmpb.Tries{}).GetTries()
		}
		isWhole := d.Message != nil
		if isWhole && d.StepCount > 0 {
			d.Steps, isWhole = v.steps(queue, d.Number, d.StepCount)
			jobstate.VoidHeld(d)
		}
		if isWhole {
			kept = append(kept, d)
		}
	}
	r.Deliveries = kept
}

// Get decodes the record under a key into m, and returns m. It returns nil if there is none.
func Get[M proto.Message](v *View, key []byte, m M) (none M) {
	b, ok := v.Get(key)
	if !ok {
		return none
	}
	if err := codec.Decode(b, m); err != nil {
		v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
	}
	return m
}

// Records returns up to limit records from lower to below upper, or all of them if limit is -1.
func Records[M proto.Message](v *View, lower, upper []byte, empty func() M, limit int) (all []M) {
	v.Scan(lower, upper, func(key, value []byte) bool {
		m := empty()
		if err := codec.Decode(value, m); err != nil {
			v.reader.fatal(fmt.Errorf("record under %q: %w", key, err))
		}
		all = append(all, m)
		return len(all) != limit
	})
	return all
}

// isKeyless reports whether a job type of an App has had jobs, but no key that a cancel could name. An App sends each key with
// IfExists. Spring need not, so its UUIDs cannot be told from those of the relay.
func isKeyless(q *fsmpb.Queue) bool {
	isOfApp := func(t *fsmpb.Tag) bool { return access.IsAppTag(t) && !strings.HasSuffix(t.Value, "/java") }
	return q.KeyUse == fsmpb.KeyUse_NO_KEYS && slices.ContainsFunc(q.Settings.GetTags(), isOfApp)
}

// Recount reads all messages and compares their number with the records of their queues.
func (v *View) Recount() (c Contents, err error) {
	c.Users = v.Count(store.Users())
	c.APIKeys = v.Count(store.APIKeys())
	lower, upper := store.Queues()
	for _, q := range Records(v, lower, upper, func() *fsmpb.Queue { return &fsmpb.Queue{} }, -1) {
		c.Queues++
		found := [...]uint64{
			v.Count(store.Ready(q.Id)), v.Count(store.Timeline(q.Id, byte(jobstate.Delayed))),
			v.Count(store.Timeline(q.Id, byte(jobstate.Leased))), v.Count(store.Timeline(q.Id, byte(jobstate.Dead))), v.Count(store.Messages(q.Id)),
			v.Count(store.Keys(q.Id)), v.Count(store.Timeline(q.Id, byte(jobstate.FinishedLine))),
		}
		contents := q.Ready + q.Delayed + q.Leased + q.Dead + q.Finished.GetCount() - q.Finished.GetNotes()
		if want := [...]uint64{q.Ready, q.Delayed, q.Leased, q.Dead, contents, q.Keys, q.Finished.GetCount()}; found != want {
			err = errors.Join(err, fmt.Errorf("the queue %s has %d ready, delayed, leased, dead and all messages, keys and finished jobs, but its record says %d", q.Name, found, want))
		}
		c.Ready, c.Delayed, c.Leased, c.Dead = c.Ready+q.Ready, c.Delayed+q.Delayed, c.Leased+q.Leased, c.Dead+q.Dead
	}
	return c, err
}

// Count returns the number of keys from lower to below upper. It reads the values, so that damage is found.
func (v *View) Count(lower, upper []byte) (n uint64) {
	v.Scan(lower, upper, func([]byte, []byte) bool { n++; return true })
	return n
}

// Contents are the numbers of records in the state.
type Contents struct {
	Users, APIKeys, Queues       uint64
	Ready, Delayed, Leased, Dead uint64 // messages
}

// JoinKeys returns the valid join tokens from oldest to newest, without their keys.
func (v *View) JoinKeys() (keys []*fsmpb.JoinKey) {
	for _, k := range access.ValidJoinKeys(v.Keys(), v.now()) {
		keys = append(keys, access.PublicJoinKey(k))
	}
	return keys
}

// steps reads the first entries of a job. It returns false if the job has ended or moved since it had that many.
func (v *View) steps(queue, number uint64, count uint32) ([]*fsmpb.Step, bool) {
	all := make([]*fsmpb.Step, count)
	for position := range all {
		if all[position] = Get(v, store.StepKey(queue, number, uint16(position)), &fsmpb.Step{}); all[position] == nil {
			return nil, false
		}
		e := all[position]
		e.VoidMs, e.LateValue, e.Key, e.Job = cmp.Or(e.VoidMs, e.HiddenMs), nil, nil, nil
	}
	return all, true
}
