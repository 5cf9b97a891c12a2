package fsm

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

// These tests check guarantees for sends in steps and sends as signals, without the model.

// takeAsNewWorker is take for a worker that knows stops.
func (w *witness) takeAsNewWorker(queue string) (*fsmpb.Receipt, *fsmpb.Delivery) {
	c := receive(queue, 1)
	c.GetReceiveMessage().Tries = true
	return w.takeWith(c)
}

// idle lets some time pass, in which leases can expire and the state machine can restart.
func (w *witness) idle() {
	w.pass(one(w.t, "pause", []int64{0, 10, 300, 4_000, 0}))
	if rarely(w.t, "restart", 100) {
		w.restart()
	}
}

func withBody(body string) *fsmpb.NewMessage {
	return &fsmpb.NewMessage{Content: encode(&fsmpb.Content{Body: body})}
}

func (w *witness) bodyOf(m *fsmpb.Message) string {
	return decoded(w.t, m.Content, &fsmpb.Content{}).Body
}

func TestStepsSendExactlyOnce(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, stepSendsRound)
}

// stepSendsRound lets current and late workers of one job save steps with sends, also twice and
// into full or missing queues. The targets must get the sends of the saved runs, and no others.
func stepSendsRound(t *rapid.T) {
	w := newWitness(t, func(b *budgets) { b.steps = one(t, "records", []int{limits.MaxSteps, 4}) })
	w.create("flows", &fsmpb.QueueSettings{Workflow: uint32(draw(t, "workflow", 0, 1))})
	w.create("mails", &fsmpb.QueueSettings{MaxLength: one(t, "max_length", []uint64{1, unlimited})})
	job := w.apply(send("flows", 1)).GetSend().First
	var receipts []*fsmpb.Receipt
	var got, want []string
	for run := range 40 {
		if r, _ := w.take("flows"); r != nil {
			receipts = append(receipts, r)
		}
		w.idle()
		step := &fsmpb.Step{Name: fmt.Sprint(run / 4), Value: fmt.Sprint("run ", run)}
		save := saveStep("flows", latest(t, "worker", receipts), step)
		second := one(t, "second queue", []string{"mails", "mails", "missing"})
		save.GetChangeVisibility().Changes[0].Send = []*fsmpb.QueuedMessage{
			{Queue: "mails", Message: withBody(step.Value + "a")},
			{Queue: second, Message: withBody(step.Value + "b")},
		}
		for range draw(t, "requests", 1, 2) {
			w.apply(save)
		}
		if rarely(t, "make room", 6) {
			got = append(got, w.drain("mails")...)
		}
	}
	for _, e := range w.look("flows", job).Steps {
		want = append(want, e.Value+"a", e.Value+"b")
	}
	if got = append(got, w.drain("mails")...); !slices.Equal(got, want) {
		t.Fatalf("the saved steps have sent %q, but the queue has got %q", want, got)
	}
}

// drain finishes all ready jobs of a queue, and returns their bodies.
func (w *witness) drain(queue string) (bodies []string) {
	for r, d := w.take(queue); d != nil; r, d = w.take(queue) {
		bodies = append(bodies, w.bodyOf(d.Message))
		w.apply(commandOf(nil, queue, &fsmpb.Operation{Delete: r}))
	}
	return bodies
}

func TestSentSignalsAreReadOnce(t *testing.T) {
	fewerChecks(t, 10)
	rapid.Check(t, sentSignalsRound)
}

// inboxWitness sends to one key with IfExists signal. After each command, every confirmed send must
// have been read by one run that has ended, or be in one unfinished job, unless that was cancelled.
type inboxWitness struct {
	*witness
	sent int
	owed []string   // confirmed, and neither read nor cancelled
	runs []inboxRun // whose leases may have expired
}

type inboxRun struct {
	receipt *fsmpb.Receipt
	*fsmpb.Delivery
}

func sentSignalsRound(t *rapid.T) {
	w := &inboxWitness{witness: newWitness(t, func(b *budgets) { b.steps = one(t, "records", []int{limits.MaxSteps, 3}) })}
	w.create("letters", &fsmpb.QueueSettings{})
	w.create("q", &fsmpb.QueueSettings{
		MaxLength:            one(t, "max_length", []uint64{unlimited, 1}),
		MaxAttempts:          one(t, "max_attempts", []uint32{0, 2}),
		RetentionS:           one(t, "retention", []uint32{0, 5}),
		KeepFinishedS:        one(t, "keep_finished", []uint32{0, 60}),
		DeduplicationWindowS: one(t, "window", []uint32{0, 2}),
		DeadLetterQueue:      one(t, "dead_letter_queue", []string{"", "letters"}),
		Workflow:             uint32(draw(t, "workflow", 0, 1)),
	})
	for range 80 {
		w.idle()
		one(t, "step", []func(){w.send, w.work, w.work, w.send, w.operate})()
		var held []string
		for _, job := range slices.Concat(w.unfinished("q"), w.unfinished("letters")) {
			held = append(held, w.sendsIn(job.Message, job.Steps)...)
		}
		if slices.Sort(held); !slices.Equal(held, w.owed) {
			t.Fatalf("nobody has read %q, but the unfinished jobs have %q", w.owed, held)
		}
	}
}

func (w *inboxWitness) unfinished(queue string) (jobs []*fsmpb.PeekedMessage) {
	peek := &fsmpb.PeekMessages{Queue: queue, Filter: &fsmpb.MessageFilter{}, Limit: 100}
	query := &fsmpb.Query{Op: &fsmpb.Query_PeekMessages{PeekMessages: peek}}
	for _, p := range (&driver{fsm: w.f}).query(query).GetPeek().GetMessages() {
		jobs = append(jobs, w.look(queue, p.Number))
	}
	return jobs
}

// sendsIn returns the sends among a payload and some records. All other values are empty.
func (w *inboxWitness) sendsIn(m *fsmpb.Message, records []*fsmpb.Step) []string {
	all := []string{w.bodyOf(m)}
	for _, e := range records {
		all = append(all, e.Value)
	}
	return without(all, []string{""})
}

// settle notes that sends are read or cancelled.
func (w *inboxWitness) settle(sends []string) {
	for _, body := range sends {
		if !slices.Contains(w.owed, body) {
			w.t.Fatalf("the send %s is read twice, or was rejected", body)
		}
		w.owed = without(w.owed, []string{body})
	}
}

func (w *inboxWitness) send() {
	w.sent++
	body := fmt.Sprintf("%03d", w.sent)
	m := withBody(body)
	m.Key, m.IfExists, m.NeedsLevel_4 = "k", sendAsSignal, true
	if HasChanged(w.apply(sendAll("q", m)).GetSend()) {
		w.owed = append(w.owed, body)
	}
}

// work begins a run, or ends one that has read its payload and its first signals.
func (w *inboxWitness) work() {
	if len(w.runs) == 0 || rarely(w.t, "another worker", 4) {
		if r, d := w.take("q"); d != nil {
			w.runs = append(w.runs, inboxRun{r, d})
		}
		return
	}
	run := w.runs[0]
	w.runs = w.runs[1:]
	read := draw(w.t, "signals", 0, len(run.Steps))
	var unread []uint32
	for i := read; i < len(run.Steps); i++ {
		unread = append(unread, uint32(i+1))
	}
	if w.endRun(run.receipt, unread) {
		w.settle(w.sendsIn(run.Message, run.Steps[:read]))
	}
}

// endRun reports whether the job is done or has restarted, so that what the run has read counts.
func (w *inboxWitness) endRun(r *fsmpb.Receipt, unread []uint32) bool {
	next := []*fsmpb.QueuedMessage{{Queue: "q", Message: &fsmpb.NewMessage{Key: "k"}}}
	o := one(w.t, "end", []*fsmpb.Operation{
		{Delete: r, UnreadSignals: unread, AllRead: unread == nil},
		{Return: &fsmpb.MessageReturn{Receipt: r, Restart: &fsmpb.Restart{UnreadSignals: unread}}},
		{Delete: r, UnreadSignals: unread, AllRead: unread == nil, FollowUps: next},
		{Delete: r},
		{Return: &fsmpb.MessageReturn{Receipt: r, Wait: &fsmpb.Wait{Kind: signalEntry, Name: SentSignal}}},
		{Return: &fsmpb.MessageReturn{Receipt: r, Error: "failed"}},
	})
	result := w.apply(mergedAlone("q", o)).GetMerged().Results[0]
	if result.Error != nil || w.look("q", r.Number).GetState() == jobstate.Dead {
		return false
	}
	return o.Delete != nil || o.Return.Restart != nil
}

// operate retries or cancels a job, or sends a plain one with the key.
func (w *inboxWitness) operate() {
	queue := one(w.t, "queue", []string{"q", "q", "letters"})
	jobs := w.unfinished(queue)
	if len(jobs) == 0 {
		w.apply(sendAll("q", &fsmpb.NewMessage{Key: "k"}))
		return
	}
	job := one(w.t, "job", jobs)
	if rarely(w.t, "cancel", 5) {
		w.apply(cancelJob(queue, job.Number))
		w.settle(w.sendsIn(job.Message, job.Steps))
	} else {
		w.apply(returnJobs(queue, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: job.Number}}))
	}
}
