package fsm

import (
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
)

// witness checks three guarantees as a client could, without the model. It knows only its own commands and their results:
//
//   - A key finds its newest job until that has ended.
//   - After a confirmed replace or update, that payload or a newer one runs last. The witness is no operator, and its handlers end
//     with their leases.
//   - No stretch of rate_period has more deliveries of a group or of the queue than its limit, apart from those that the witness
//     has returned as not begun.
//
// Its state machine restarts, and hands over to others by snapshots.
type witness struct {
	t        *rapid.T
	f        *FSM
	fs       vfs.FS
	budget   budgets
	now      int64
	settings *fsmpb.QueueSettings

	newest  map[string]*witnessJob // by key
	jobs    map[uint64]*witnessJob
	leases  []witnessLease
	history map[string][]int64 // times of the deliveries of each group. The queue has the name *
}

type witnessJob struct {
	number     uint64
	key, group string
	deliveries uint32
	ended      bool // the witness has deleted it, or ended its last attempt
}

type witnessLease struct {
	*witnessJob
	receipt *fsmpb.Receipt
	untilMS int64
}

// witnessKeys lists what the sends with each key can say. Jobs with the key w pile up, because only their window separates them.
var witnessKeys = map[string][]fsmpb.IfExists{
	"w": {jobstate.ByWindow}, "i": {fsmpb.IfExists_IGNORE},
	"r": {fsmpb.IfExists_REPLACE}, "u": {fsmpb.IfExists_UPDATE, fsmpb.IfExists_REPLACE, fsmpb.IfExists_IGNORE},
}

func witnessRound(t *rapid.T) {
	w := &witness{
		t: t, fs: vfs.NewMem(), budget: drawBudgets(t), now: 1_700_000_000_000,
		newest: map[string]*witnessJob{}, jobs: map[uint64]*witnessJob{}, history: map[string][]int64{},
	}
	w.open()
	defer func() { w.f.Close() }()
	create := createQueue("q")
	o := create.GetCreateQueue().Settings
	o.VisibilityTimeoutS, o.MaxAttempts = 3, one(t, "max_attempts", []uint32{0, 2})
	o.DeduplicationWindowS, o.KeepFinishedS = one(t, "window", []uint32{1, 3, 0}), one(t, "keep_finished", []uint32{0, 2})
	o.RatePeriodS, o.MaxPerPeriodPerGroup = one(t, "rate_period", []uint32{5, 2}), one(t, "for a group", []uint32{2, 3, 1, 0})
	o.MaxPerPeriod, w.settings = one(t, "for all", []uint32{0, 6}), o
	w.apply(create)
	steps := []func(){w.send, w.receive, w.send, w.receive, w.endLease, w.restart, w.send, w.receive, w.endLease, w.cancel}
	for range 60 {
		w.pass(one(t, "pause", []int64{0, 10, 300, 1_000}))
		one(t, "step", steps)()
		w.wantKeys()
	}
	for range 2 * len(w.jobs) {
		if w.pass(5_000); w.receiveAndDelete() == 0 {
			break
		}
	}
	for key, job := range w.newest {
		if !job.ended {
			t.Fatalf("job %d is the newest with the key %s, and has never run to its end", job.number, key)
		}
	}
}

// open starts a state machine with the user admin and no queues.
func (w *witness) open() {
	w.f = mustOpen(w.t, drawOptions(w.t, w.fs, w.budget))
	w.apply(&fsmpb.Command{Op: &fsmpb.Command_InitCluster{InitCluster: &fsmpb.InitCluster{
		Cluster: &fsmpb.Cluster{Level: MaxLevel}, Keys: &fsmpb.Keys{SigningKeys: []*fsmpb.SigningKey{{}}},
		AdminName: "admin", Member: modelMember("n"),
	}}})
}

var witnessAdmin = &fsmpb.Principal{User: 1, Version: 1}

// apply applies a command of the admin, which must succeed.
func (w *witness) apply(c *fsmpb.Command) *fsmpb.Result {
	r := w.applyAs(witnessAdmin, c)
	if r.Error != nil {
		w.t.Fatalf("%v: %v", c, r.Error)
	}
	return r
}

func (w *witness) applyAs(p *fsmpb.Principal, c *fsmpb.Command) *fsmpb.Result {
	c.Principal = p
	entry := encode(&fsmpb.Entry{NowMs: w.now, Commands: [][]byte{encode(c)}})
	return w.f.Apply(&raft.Log{Index: w.f.Applied() + 1, Term: 1, Type: raft.LogCommand, Data: entry}).([]*fsmpb.Result)[0]
}

// pass lets time go by. It ticks as a leader does.
func (w *witness) pass(ms int64) {
	for w.now += ms; w.f.NextDue() <= w.now; {
		w.apply(tick())
	}
	w.leases = slices.DeleteFunc(w.leases, func(l witnessLease) bool {
		if l.untilMS <= w.now {
			w.fails(l.witnessJob)
		}
		return l.untilMS <= w.now
	})
}

func (w *witness) fails(job *witnessJob) {
	job.ended = job.ended || job.deliveries == w.settings.MaxAttempts
}

func (w *witness) restart() {
	old := w.f
	if rapid.Bool().Draw(w.t, "by a snapshot") {
		defer old.Close()
		w.fs = vfs.NewMem()
		w.f = mustOpen(w.t, drawOptions(w.t, w.fs, w.budget))
		install(w.t, old, w.f)
		return
	}
	options := drawOptions(w.t, w.fs, w.budget)
	if err := old.Close(); err != nil {
		w.t.Fatal(err)
	}
	w.f = mustOpen(w.t, options)
}

func (w *witness) send() {
	m := &fsmpb.NewMessage{Key: one(w.t, "key", []string{"r", "u", "w", "i", ""}), Group: one(w.t, "group", []string{"g1", "g2", ""})}
	if m.DelayS = new(one(w.t, "delay", []uint32{0, 0, 2})); m.Key != "" {
		m.IfExists = one(w.t, "if exists", witnessKeys[m.Key])
	}
	sent := w.apply(sendAll("q", m)).GetSend()
	if sent.Stored == 0 && isReplacement(m) {
		w.t.Fatalf("%v is not stored: %v", m, sent)
	}
	if sent.Stored == 1 {
		w.jobs[sent.First] = &witnessJob{number: sent.First, key: m.Key, group: m.Group}
	}
	if sent.Stored == 1 && m.Key != "" {
		w.newest[m.Key] = w.jobs[sent.First]
	}
}

func (w *witness) receive() {
	r := w.apply(receive("q", draw(w.t, "max", 1, 4))).GetReceive()
	for i, receipt := range receiptsOf(r) {
		job := w.jobs[receipt.Number]
		if job.key == "r" || job.key == "u" {
			w.wantLast(job)
		}
		w.wantRate("*", w.settings.MaxPerPeriod)
		if job.group != "" {
			w.wantRate(job.group, w.settings.MaxPerPeriodPerGroup)
		}
		job.deliveries++
		w.leases = append(w.leases, witnessLease{job, receipt, r.Deliveries[i].DeadlineMs})
	}
}

// wantLast checks a job that begins. No newer payload may exist, and no older one may still run.
func (w *witness) wantLast(job *witnessJob) {
	if newest := w.newest[job.key]; job != newest {
		w.t.Fatalf("job %d runs, although job %d has replaced it", job.number, newest.number)
	}
	for _, l := range w.leases {
		if l.key == job.key {
			w.t.Fatalf("job %d runs beside job %d, which it has replaced", job.number, l.number)
		}
	}
}

func (w *witness) wantRate(name string, limit uint32) {
	all := append(w.history[name], w.now)
	w.history[name] = all
	if n := len(all) - 1 - int(limit); limit > 0 && n >= 0 && w.now-all[n] < int64(w.settings.RatePeriodS)*1000 {
		w.t.Fatalf("%s has deliveries at %d, but a limit of %d in %d s", name, all[n:], limit, w.settings.RatePeriodS)
	}
}

func (w *witness) endLease() {
	if len(w.leases) == 0 {
		return
	}
	i := draw(w.t, "lease", 0, len(w.leases)-1)
	l := w.leases[i]
	if w.leases = slices.Delete(w.leases, i, i+1); draw(w.t, "begins", 0, 3) == 0 {
		w.returnNotBegun(l)
		return
	}
	if rapid.Bool().Draw(w.t, "succeeds") {
		w.delete(l.witnessJob, l.receipt)
		return
	}
	failure := &fsmpb.MessageReturn{Receipt: l.receipt, Error: "failed", DelayS: new(uint32(draw(w.t, "delay", 0, 2)))}
	w.apply(&fsmpb.Command{Op: &fsmpb.Command_ReturnMessage{ReturnMessage: &fsmpb.ReturnMessage{Queue: "q", Returns: []*fsmpb.MessageReturn{failure}}}})
	w.fails(l.witnessJob)
}

func (w *witness) returnNotBegun(l witnessLease) {
	w.apply(returnJobs("q", &fsmpb.MessageReturn{Receipt: l.receipt, NotBegun: true}))
	l.deliveries--
	for _, name := range []string{"*", l.group} {
		if i := slices.Index(w.history[name], l.untilMS-int64(w.settings.VisibilityTimeoutS)*1000); i >= 0 {
			w.history[name] = slices.Delete(w.history[name], i, i+1)
		}
	}
}

func (w *witness) receiveAndDelete() (jobs int) {
	w.receive()
	for _, l := range w.leases {
		w.delete(l.witnessJob, l.receipt)
	}
	jobs, w.leases = len(w.leases), nil
	return jobs
}

func (w *witness) delete(job *witnessJob, r *fsmpb.Receipt) {
	c := &fsmpb.DeleteMessage{Queue: "q", Receipts: []*fsmpb.Receipt{r}}
	if err := w.apply(&fsmpb.Command{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: c}}).GetDelete().Errors[0]; err.Code != "" {
		w.t.Fatalf("%v does not delete job %d: %v", r, job.number, err)
	}
	job.ended = true
}

// cancel deletes a newest job by its key.
func (w *witness) cancel() {
	job := w.newest[one(w.t, "key", []string{"w", "i", "r", "u"})]
	if job == nil || job.ended {
		return
	}
	w.delete(job, &fsmpb.Receipt{Key: job.key})
	// An older job with that key can end, too. The model checks which ones do.
	w.leases = slices.DeleteFunc(w.leases, func(l witnessLease) bool {
		if l.key == job.key && !l.ended {
			got := w.peek(&fsmpb.PeekMessages{Number: l.number})
			l.ended = got == nil || got.State == jobstate.Cancelled
		}
		return l.key == job.key && l.ended
	})
	if got := w.peek(&fsmpb.PeekMessages{Number: job.number}); got != nil && got.State != jobstate.Cancelled {
		w.t.Fatalf("after a cancel by its key, job %d is %v", job.number, got.State)
	}
}

func (w *witness) wantKeys() {
	for key, job := range w.newest {
		if got := w.peek(&fsmpb.PeekMessages{Key: key}); !job.ended && (got.GetNumber() != job.number || got.State >= jobstate.Dead) {
			w.t.Fatalf("job %d has not ended, but its key %s finds {%v}", job.number, key, got)
		}
	}
}

func (w *witness) peek(c *fsmpb.PeekMessages) *fsmpb.PeekedMessage {
	c.Queue = "q"
	return only((&driver{fsm: w.f}).query(&fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: c}}).GetPeek().GetMessages())
}
