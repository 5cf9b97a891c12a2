package fsm

import (
	"strings"
	"testing"

	"github.com/minio/minlz"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func compress(t testing.TB, command []byte) []byte {
	block, err := minlz.Encode(nil, command, minlz.LevelFastest)
	if err != nil {
		t.Fatal(err)
	}
	return block
}

// The next command is decompressed into the same memory.
func TestDecodedCommandOwnsItsValues(t *testing.T) {
	var want, got [2]*fsmpb.Command
	for i, letter := range []string{"a", "b"} {
		text := strings.Repeat(letter, 100)
		send := &fsmpb.SendMessage{Queue: text, Messages: []*fsmpb.NewMessage{{Group: text, Content: []byte(text)}}}
		want[i], got[i] = &fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: send}}, &fsmpb.Command{}
		if _, err := decodeCommand(compress(t, encode(want[i])), got[i]); err != nil {
			t.Fatal(err)
		}
	}
	for i := range want {
		if !proto.Equal(got[i], want[i]) {
			t.Errorf("got %v, want %v", got[i], want[i])
		}
	}
}

// FuzzCompressedCommands checks that compression changes nothing about a command, that any bytes can be taken
// for a block without a panic, and that a member cannot pass a block to the leader.
func FuzzCompressedCommands(f *testing.F) {
	for _, command := range append(hostileCommands(), undecodableCommands()...) {
		f.Add(command)
		f.Add(compress(f, command))
	}
	for _, command := range newerCommands() {
		f.Add(command)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		plain, packed := &fsmpb.Command{}, &fsmpb.Command{}
		level, err := decodeCommand(data, plain)
		if len(data) > 0 && data[0] == 0 {
			if Known(data, MaxLevel) {
				t.Errorf("the leader accepts the block %x", data)
			}
			return
		}
		packedLevel, packedErr := decodeCommand(compress(t, data), packed)
		if packedLevel != level || (err == nil) != (packedErr == nil) || err == nil && !proto.Equal(plain, packed) {
			t.Errorf("%v of level %d (%v) becomes %v of level %d (%v)", plain, level, err, packed, packedLevel, packedErr)
		}
	})
}
