package history

import (
	"slices"
	"testing"
	"time"
)

func TestEncoding(t *testing.T) {
	var h History
	h.Update(7, func() {
		h.Record("a", 30_000, States{Ready: 5}, &Activity{Events: Events{Sent: 5, Failed: 9}, Releases: []string{"v1"}})
		h.Record("a", 190_000, States{Ready: 2}, &Activity{Events: Events{Done: 2, RunMS: 50}, Ran: []Duration{3}, FailedRetries: 4})
	})
	b, err := h.Encode("n1")
	if err != nil {
		t.Fatal(err)
	}
	loaded, err := Decode(b, "n1")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Unix(200, 0)
	if got, want := loaded.Samples(now, 60, "a"), h.Samples(now, 60, "a"); !slices.Equal(got, want) || got[3].RunP50 != 3 {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if loaded.Index() != 7 || loaded.Streak("a") != (Streak{4, 190_000}) || len(loaded.Releases(0, "a")) != 1 {
		t.Errorf("index %d, streak %v, releases %v", loaded.Index(), loaded.Streak("a"), loaded.Releases(0, "a"))
	}
	if loaded.Recent(now, 3, "a") != (Totals{2, 0, 50}) || loaded.Recent(now, 4, "a") != h.Totals("a") || loaded.Totals("a") != (Totals{}) {
		t.Errorf("recent %v, totals %v", loaded.Recent(now, 4, "a"), loaded.Totals("a"))
	}
	if _, err := Decode(b, "n2"); err == nil {
		t.Error("another node accepts the history")
	}
	for i := range b {
		flipped := slices.Clone(b)
		flipped[i] ^= 4
		for _, damaged := range [][]byte{b[:i], flipped} {
			if _, err := Decode(damaged, "n1"); err == nil {
				t.Fatalf("damage at byte %d is not noticed", i)
			}
		}
	}
}
