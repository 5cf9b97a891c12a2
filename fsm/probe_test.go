package fsm

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func TestProbeHasEveryOption(t *testing.T) {
	n := &fsmpb.NewMessage{
		DelayS: new(uint32(1)), Group: "g", Key: "k", Priority: 2, KeepS: new(uint32(3)), Set: "s",
		IfExists: fsmpb.IfExists_ONCE, NeedsLevel_4: true, Continues: "q", OverflowOwnQueue: true,
	}
	probe := OmitContent(n).ProtoReflect()
	for i := range probe.Descriptor().Fields().Len() {
		if f := probe.Descriptor().Fields().Get(i); !probe.Has(f) && f.Name() != "content" {
			t.Errorf("a probe lacks %s", f.Name())
		}
	}
}

func TestProbeHasALimitedLength(t *testing.T) {
	s := newScenario(t)
	c := send("q", 1)
	c.GetSendMessage().Messages[0].Omitted = &fsmpb.OmittedContent{Repeats: 1<<32 - 1}
	if got := s.outcome(c); got != "error invalid\n" {
		t.Errorf("a probe for four billion messages gets %q", got)
	}
}

// Two state machines get the same random commands, but one gets a probe before each send.
func TestProbesChangeNoResult(t *testing.T) {
	seen := map[string]int{} // what probes have answered
	for seed := range uint64(20) {
		w := &probeTwins{t: t, rng: rand.New(rand.NewPCG(seed, 0)), whole: newScenario(t), probed: newScenario(t), seen: seen}
		w.both("create-topic a.topic", "create-queue a.plain max=4 retention=600", "create-queue a.sub max=3 topics=a.topic",
			"create-queue a.fifo max=3 fifo=1 deduplicate_content=1 deduplication_window=60", "create-api-key team can=send:*")
		for range 200 {
			w.changeState()
			w.sendBatch()
			w.sendMerged()
		}
	}
	for _, answer := range []string{
		errcode.NeedsContent, errcode.QueueFull, errcode.SubscriberFull, errcode.Forbidden, errcode.QueueNotFound, errcode.KeyReused,
		errcode.DelayTooLong, errcode.SetNotFound, "quota", "duplicate", "replayed", "repeated",
	} {
		if seen[answer] == 0 {
			t.Errorf("no probe has got the answer %s", answer)
		}
	}
}

type probeTwins struct {
	t             *testing.T
	rng           *rand.Rand
	whole, probed *scenario
	number        uint64 // of the last operation
	seen          map[string]int
}

func (w *probeTwins) pick(values ...string) string { return values[w.rng.IntN(len(values))] }

func (w *probeTwins) rarely() bool { return w.rng.IntN(8) == 0 }

func (w *probeTwins) queue() string {
	return w.pick("a.plain", "a.plain", "a.fifo", "a.topic", "a.sub", "a.missing")
}

func (w *probeTwins) both(lines ...string) {
	for _, line := range lines {
		if want, got := w.whole.command(line), w.probed.command(line); got != want {
			w.t.Fatalf("%s gives %.500q with probes, and %.500q without", line, got, want)
		}
	}
}

func (w *probeTwins) changeState() {
	w.both("quotas", w.pick(
		"tick 20s", "purge-queue "+w.queue(), "receive "+w.queue(),
		"quota a. bytes="+w.pick("0", "300", "900")+" full="+w.pick("false", "false", "true"),
		"update-api-key k1 can=send:"+w.pick("*", "*", "*", "a.plain"),
		"update-queue "+w.queue()+" max_message_bytes="+w.pick("0", "1024"),
	))
}

func (w *probeTwins) message(queue string) *fsmpb.NewMessage {
	size := []int{1, 2, 50, 50, 200, 200, 1_024, 1_025}[w.rng.IntN(8)]
	n := &fsmpb.NewMessage{Key: w.pick("", "", "", "k", "l")}
	if (n.Key != "") != w.rarely() {
		n.IfExists, n.NeedsLevel_4 = fsmpb.IfExists(w.rng.IntN(len(fsmpb.IfExists_name))), true
	}
	if n.IfExists == fsmpb.IfExists_AS_SIGNAL && w.rarely() {
		size = limits.MaxStepBytes + 1
	}
	n.Content = encode(&fsmpb.Content{Body: strings.Repeat("x", size)})
	if (queue == "a.fifo") != w.rarely() {
		n.Group = "g"
	}
	switch w.rng.IntN(20) {
	case 0:
		n.DelayS = new(uint32(900))
	case 1:
		n.KeepS = new(uint32(60))
	case 2:
		n.Set = "missing"
	}
	return n
}

func (w *probeTwins) idempotencyKey() *fsmpb.IdempotencyKey {
	if !w.rarely() {
		return nil
	}
	return &fsmpb.IdempotencyKey{Key: w.pick("i", "j"), RequestHash: []byte(w.pick("1", "2"))}
}

func (w *probeTwins) sendBatch() {
	apply := func(s *scenario, c *fsmpb.SendMessage) *fsmpb.Result {
		return s.apply(&fsmpb.Command{Principal: s.principal("k1"), Op: &fsmpb.Command_SendMessage{SendMessage: c}})
	}
	c := &fsmpb.SendMessage{Queue: w.queue(), IdempotencyKey: w.idempotencyKey(), NeedsKeys: w.rarely()}
	for range 1 + w.rng.IntN(4) {
		c.Messages = append(c.Messages, w.message(c.Queue))
	}
	got := apply(w.probed, OmitContents(c))
	if got.GetSend().GetError().GetCode() == errcode.NeedsContent {
		got = apply(w.probed, c)
	}
	if want := apply(w.whole, c); !proto.Equal(got, want) {
		w.t.Fatalf("%v gets\n%v\nand the whole send gets\n%v", OmitContents(c), got, want)
	}
}

func (w *probeTwins) sendMerged() {
	session := w.pick("", "s")
	apply := func(s *scenario, operations []*fsmpb.Operation) []*fsmpb.OperationResult {
		c := &fsmpb.Merged{Parts: []*fsmpb.Part{{Session: session, Operations: operations}}}
		command := &fsmpb.Command{Principal: s.principal("k1"), Op: &fsmpb.Command_MergedSends{MergedSends: c}}
		return s.apply(command).GetMerged().Results
	}
	var operations, probes []*fsmpb.Operation
	for range 1 + w.rng.IntN(3) {
		if !w.rarely() {
			w.number++
		}
		o := &fsmpb.Operation{Number: w.number, TimeMs: w.whole.now, Queue: w.queue(), IdempotencyKey: w.idempotencyKey()}
		o.Send = w.message(o.Queue)
		probe := proto.CloneOf(o)
		if len(probes) == 0 || !w.rarely() {
			probe.Send = OmitContent(o.Send)
		}
		operations, probes = append(operations, o), append(probes, probe)
	}
	got := apply(w.probed, probes)
	w.count(got[0])
	isOpen := func(r *fsmpb.OperationResult) bool { return r.Error.GetCode() == errcode.NeedsContent }
	if i := slices.IndexFunc(got, isOpen); i >= 0 {
		got = slices.Concat(got[:i], apply(w.probed, operations[i:]))
	}
	if want := apply(w.whole, operations); fmt.Sprint(got) != fmt.Sprint(want) {
		w.t.Fatalf("%.500v get\n%v\nand the whole sends get\n%v", probes, got, want)
	}
}

func (w *probeTwins) count(r *fsmpb.OperationResult) {
	w.seen[r.Error.GetCode()]++
	w.seen[markIf(r.Error.GetQuota() != "", "quota")]++
	w.seen[markIf(r.Duplicate, "duplicate")]++
	w.seen[markIf(r.Replayed, "replayed")]++
	w.seen[markIf(r.Repeated, "repeated")]++
}
