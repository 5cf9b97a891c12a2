package fsm

import (
	"maps"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// Arrivals must use the field numbers of the sends and match no other command.
func TestOnlySendsAndSignalsHaveArrivals(t *testing.T) {
	fields := (&fsmpb.Command{}).ProtoReflect().Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.ContainingOneof() == nil {
			continue
		}
		c := &fsmpb.Command{Principal: &fsmpb.Principal{User: 1}, Session: &fsmpb.Session{Epoch: 1}}
		m := c.ProtoReflect()
		m.Set(f, m.NewField(f))
		b, err := proto.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := Arrivals(b) != nil, f.Name() == "send_message" || f.Name() == "merged_sends" || f.Name() == "signal_message"; got != want {
			t.Errorf("%s: %v", f.Name(), got)
		}
	}
	for _, damaged := range []string{"", "\xff", "\x0a\xff\xff\xff\xff\x0f", "\x0a\x05ab"} {
		if Arrivals([]byte(damaged)) != nil {
			t.Errorf("%q is a send", damaged)
		}
	}
}

func TestArrivalsCountMessagesByQueue(t *testing.T) {
	m := &fsmpb.NewMessage{Content: []byte("x"), Group: "g"}
	batch := &fsmpb.SendMessage{Queue: "a", Messages: []*fsmpb.NewMessage{m, m, m}, IdempotencyKey: &fsmpb.IdempotencyKey{Key: "k"}}
	merged := &fsmpb.Merged{Parts: []*fsmpb.Part{
		{Queue: "a", Session: "s", Operations: []*fsmpb.Operation{{Send: m, Number: 1}, {Send: m, Queue: "b"}, {Send: m}}},
		{Queue: "c", Operations: []*fsmpb.Operation{{Send: m, Queue: "a"}}},
	}}
	want := []map[string]int64{{"a": 3}, {"a": 3, "b": 1}, {"c": 1}}
	for i, c := range []*fsmpb.Command{
		{Op: &fsmpb.Command_SendMessage{SendMessage: batch}}, {Op: &fsmpb.Command_MergedSends{MergedSends: merged}},
		{Op: &fsmpb.Command_SignalMessage{SignalMessage: &fsmpb.SignalMessage{Queue: "c", Name: "n"}}},
	} {
		b, err := proto.Marshal(c)
		if got := Arrivals(b); err != nil || !maps.Equal(got, want[i]) {
			t.Errorf("%v brings %v (%v), want %v", c, got, err, want[i])
		}
	}
}
