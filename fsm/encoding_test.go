package fsm

import (
	"testing"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/codec"
)

// TestDecodeAcceptsAllKnownCommands checks that decode reads everything that protobuf reads,
// because Known uses protobuf.
func TestDecodeAcceptsAllKnownCommands(t *testing.T) {
	send := encode(&fsmpb.Command{
		Principal: &fsmpb.Principal{User: 1},
		Op:        &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "q"}},
	})
	number := func(field protowire.Number) []byte {
		return protowire.AppendVarint(protowire.AppendTag(nil, field, protowire.VarintType), 1)
	}
	for name, more := range map[string][]byte{
		"nothing":                       nil,
		"a field of a newer version":    number(1_000),
		"a number instead of a session": number(2),
		"a group instead of a session":  protowire.AppendGroup(protowire.AppendTag(nil, 2, protowire.StartGroupType), 2, nil),
		"the operation in two parts": protowire.AppendBytes(protowire.AppendTag(nil, 40, protowire.BytesType),
			encode(&fsmpb.SendMessage{Messages: []*fsmpb.NewMessage{{DelayS: new(uint32(7))}}})),
		"another operation": encode(&fsmpb.Command{Op: &fsmpb.Command_Tick{}}),
	} {
		b := append(send[:len(send):len(send)], more...)
		want, got := &fsmpb.Command{}, &fsmpb.Command{}
		if err := proto.Unmarshal(b, want); err != nil {
			t.Fatalf("%s: protobuf does not read it: %v", name, err)
		}
		if err := codec.Decode(b, got); err != nil || !proto.Equal(got, want) {
			t.Errorf("%s: read as %v (%v), want %v", name, got, err, want)
		}
	}
	for _, b := range [][]byte{send[:len(send)-1], {0xff}, append(send[:len(send):len(send)], 0x12, 0x7f)} {
		if err := codec.Decode(b, &fsmpb.Command{}); err == nil {
			t.Errorf("the damaged command %x was read", b)
		}
	}
}
