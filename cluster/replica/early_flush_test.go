package replica

import (
	"testing"
	"time"
)

func TestOnlyNewEntriesCauseAnEarlyFlush(t *testing.T) {
	cost := replayCost{inherited: 100}
	cost.add(100, time.Minute)
	cost.add(101, time.Second/2)
	if cost.takeIfAbove(time.Second) {
		t.Error("the replay causes a flush")
	}
	cost.add(102, time.Second/2)
	if cost.takeIfAbove(0) {
		t.Error("the limit 0 causes a flush")
	}
	if first, second := cost.takeIfAbove(time.Second), cost.takeIfAbove(time.Second); !first || second {
		t.Errorf("a second of work causes the flushes %t and %t, want one", first, second)
	}
}
