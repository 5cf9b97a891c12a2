package replica

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/minio/minlz"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func entryOf(commands ...[]byte) *raft.Log {
	var batch []proposal
	for _, command := range commands {
		batch = append(batch, proposal{data: command})
	}
	return &raft.Log{Type: raft.LogCommand, Data: encodeEntry(1, batch)}
}

func TestRequestsCountUncompressedBytes(t *testing.T) {
	commands := [][]byte{[]byte("small"), bytes.Repeat([]byte("x"), 300<<10), {}}
	uncompressed, _ := (&fsmpb.Entry{NowMs: 1, Commands: commands}).MarshalVT()
	plain, compressed := &raft.Log{Type: raft.LogCommand, Data: uncompressed}, entryOf(commands...)
	if len(compressed.Data) > 1_000 || plainBytes(plain) != len(plain.Data) {
		t.Fatalf("the compressed entry has %d bytes, and the plain one counts %d of %d",
			len(compressed.Data), plainBytes(plain), len(plain.Data))
	}
	if n := entriesPerRequest(slices.Repeat([]*raft.Log{compressed}, 64)); n != 3 {
		t.Errorf("a request has %d entries of 300 KiB, want 3", n)
	}
}

// The encoder without assembly code, which the build tag noasm selects, gets these distances wrong.
func TestRepeatsAtTheLargestDistanceSurvive(t *testing.T) {
	const largest = 2<<20 + 65_535
	random := rand.NewChaCha8([32]byte{})
	for distance := largest - 1; distance <= largest+3; distance++ {
		for shift := range 8 {
			command := bytes.Repeat([]byte("x"), distance+1_000)
			repeated := command[100+shift:][:200]
			_, _ = random.Read(repeated)
			copy(command[100+shift+distance:], repeated)
			got := new(entryBuffers).compressed(command)
			if got[0] == 0 {
				got, _ = minlz.Decode(nil, got)
			}
			if !bytes.Equal(got, command) {
				t.Errorf("a repeat at the distance %d has changed the command", distance)
			}
		}
	}
}
