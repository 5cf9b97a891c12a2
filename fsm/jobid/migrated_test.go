package jobid

import "testing"

func TestIDsOfMigratedMessages(t *testing.T) {
	for id, number := range map[string]uint64{
		"00000000-0000-0003-0000-000000000001": MigratedNumber(3, 1),
		"00000000-03ff-ffff-0000-0003ffffffff": MigratedNumber(maxMigratedID, MaxMigratedSeq),
		"00000000-0000-0000-2000-000000000000": AfterMigrated,
		"00000000-0000-0000-0fff-ffffffffffff": firstMigrated - 1,
	} {
		if got, ok := Parse(id); !ok || got != number || Format(number) != id {
			t.Errorf("%s is read as %x (%t), and %x is written as %s", id, got, ok, number, Format(number))
		}
	}
	for _, id := range []string{"00000000-0400-0000-0000-000000000001", "00000000-0000-0003-0000-000400000000", "00000000-0000-000x-0000-000000000001"} {
		if number, ok := Parse(id); ok {
			t.Errorf("%s is read as %x", id, number)
		}
	}
}
