package fsm

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

func TestMigratedStateIsConsistent(t *testing.T) {
	f := openTestFSM(t, vfs.NewMem(), 0)
	err := f.Migrate("c", &fsmpb.Member{Id: "n"}, func(m *Migration) error {
		m.Begin(5_000, 4, &fsmpb.Keys{})
		m.AddUser(&fsmpb.User{Id: 1, Name: "admin", Can: []*fsmpb.Right{{Verb: fsmpb.Verb_ADMIN}}})
		m.AddAPIKey(&fsmpb.APIKey{Id: 2, Hash: []byte("hash"), Owner: "admin", ExpiresMs: 9_000})
		err := m.AddQueue(&fsmpb.Queue{Id: 3, Name: "q"}, 4)
		m.AddMessage(MigratedMessage{Queue: 3, Sequence: 1, State: leased, UntilMs: 6_000, Deliveries: 1, Attempts: 1})
		m.AddMessage(MigratedMessage{Queue: 3, Sequence: 2, Content: make([]byte, migrationBatchBytes)})
		m.AddMessage(MigratedMessage{Queue: 3, Sequence: 3, State: delayed, UntilMs: 7_000})
		m.AddSend(1, 4_000, []byte("name"), []byte("request"), &fsmpb.SendResult{})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	checkState(t, f)
}

func TestIDsOfMigratedMessages(t *testing.T) {
	for id, number := range map[string]uint64{
		"00000000-0000-0003-0000-000000000001": MigratedNumber(3, 1),
		"00000000-03ff-ffff-0000-0003ffffffff": MigratedNumber(maxMigratedID, maxMigratedSeq),
		"00000000-0000-0000-2000-000000000000": afterMigrated,
		"00000000-0000-0000-0fff-ffffffffffff": firstMigrated - 1,
	} {
		if got, ok := ParseMessageID(id); !ok || got != number || MessageID(number) != id {
			t.Errorf("%s is read as %x (%t), and %x is written as %s", id, got, ok, number, MessageID(number))
		}
	}
	for _, id := range []string{"00000000-0400-0000-0000-000000000001", "00000000-0000-0003-0000-000400000000", "00000000-0000-000x-0000-000000000001"} {
		if number, ok := ParseMessageID(id); ok {
			t.Errorf("%s is read as %x", id, number)
		}
	}
}
