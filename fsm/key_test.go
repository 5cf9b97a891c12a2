package fsm

import (
	"fmt"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func createKeyed(queue string, window uint32) *fsmpb.Command {
	c := createQueue(queue)
	c.GetCreateQueue().Settings.DeduplicationWindowS = window
	return c
}

// sendKeyed sends one message for each key.
func sendKeyed(queue string, keys ...string) *fsmpb.Command {
	c := &fsmpb.SendMessage{Queue: queue}
	for _, key := range keys {
		c.Messages = append(c.Messages, &fsmpb.NewMessage{Content: []byte("x"), Key: key})
	}
	return &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: c}}
}

// Many keys that expire together are free at once, but one entry deletes only some of their records. Timers of other queues are
// not late.
func TestExpiredKeysDoNotBlockOtherQueues(t *testing.T) {
	const perEntry = 1_000
	d := newDriver(t, t.TempDir())
	defer d.close()
	d.apply(createKeyed("keys", 60), createQueue("other"))
	for i := range 5 {
		keys := make([]string, perEntry)
		for j := range keys {
			keys[j] = fmt.Sprint(i, "/", j)
		}
		d.apply(sendKeyed("keys", keys...))
	}
	late := send("other", 1)
	late.GetSendMessage().Messages[0].DelayS = new(uint32(60))
	d.apply(late)

	d.now += 61_000
	results := d.apply(receive("other", 1), sendKeyed("keys", "4/999"), sendKeyed("keys", "4/999"))
	if got := results[0].GetReceive().Deliveries; len(got) != 1 {
		t.Errorf("the delayed message of the other queue is late: %v", got)
	}
	if first, again := results[1].GetSend(), results[2].GetSend(); first.Stored != 1 || len(again.Exceptions) != 1 || again.Exceptions[0].Duplicate != first.First {
		t.Errorf("the last key was not free at once, or was not taken again: %v, %v", first, again)
	}
	q := d.fsm.state.queues["keys"]
	if q.Rec.Keys < 4*perEntry || d.fsm.NextDue() > d.fsm.Now() {
		t.Errorf("%d records are left after one entry, and the next timer expires in %d ms", q.Rec.Keys, d.fsm.NextDue()-d.fsm.Now())
	}
	for entries := 1; d.fsm.NextDue() <= d.fsm.Now(); entries++ {
		if d.apply(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}}); entries > 6 {
			t.Fatalf("%d records are left after %d entries", q.Rec.Keys, entries)
		}
	}
	if q.Rec.Keys != 1 {
		t.Errorf("%d records are left, want that of the new message", q.Rec.Keys)
	}
	checkCounters(t, d.fsm)
}

func TestKeysSurviveRestartsAndBackups(t *testing.T) {
	dir := t.TempDir()
	d := newDriver(t, dir)
	d.apply(createKeyed("window", 60), createKeyed("unique", 0), sendKeyed("window", "a"), sendKeyed("unique", "b"))
	d.close()
	d.open(dir)
	defer d.close()
	r := d.restored()
	defer r.close()
	for name, d := range map[string]*driver{"restarted": d, "restored": r} {
		d.recount()
		for i, result := range d.apply(sendKeyed("window", "a"), sendKeyed("unique", "b")) {
			if e := result.GetSend().Exceptions; len(e) != 1 || e[0].Duplicate != uint64(i+1) {
				t.Errorf("%s: the second send returns %v, want a duplicate of %d", name, result, i+1)
			}
		}
		d.now += 60_000
		if sent := d.apply(sendKeyed("window", "a"))[0].GetSend(); sent.Stored != 1 {
			t.Errorf("%s: the key has not expired: %v", name, sent)
		}
		d.recount()
	}
}
