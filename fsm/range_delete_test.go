package fsm

import (
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
)

// After each range deletion, the next read of Pebble is slow. Deletes that a client can repeat quickly must not use them.
func TestOnlyLongQueuesAreDeletedWithRangeDeletions(t *testing.T) {
	for _, test := range []struct {
		name, before, deletion string
		want                   int
	}{
		{"an empty queue", "create-queue q", "delete-queue q", 0},
		{"a queue with messages", "create-queue q\nsend q a b\nsend q delay=10s c\nreceive q", "delete-queue q", 0},
		{"a purge of an empty queue", "create-queue q", "purge-queue q", 0},
		{"a purge of leased messages", "create-queue q\nsend q a b\nreceive q max=2", "purge-queue q", 0},
		{"a purge of 600 messages", "create-queue q\nrepeat 0..600 send q a", "purge-queue q", 17},
		{"a purge of 600 messages, then of one", "create-queue q\nrepeat 0..600 send q a", "purge-queue q\nsend q a\npurge-queue q", 17},
		{"a purge of keys", "create-queue q deduplication_window=60\nsend q a name=k\nreceive q\ndelete q r1", "purge-queue q", 0},
		{"a purge of 600 keys", "create-queue q deduplication_window=60 retention=1\nrepeat 0..600 send q a name=%\nrepeat 0..5 tick 2s", "purge-queue q", 18},
		{"a user", "register ann", "delete-user ann", 0},
		{"a user with logins", "register ann\nlogin ann\nlogin ann", "delete-user ann", 0},
		{"a user with idempotency keys", "register ann\ncreate-queue q\nsend q a key=k as=ann\nsend q b key=l as=ann", "delete-user ann", 0},
		{"expired idempotency keys", "create-queue q\nsend q a key=k", "tick 10m", 0},
		{"a session that starts again", "session n1-1 nonce=x\ncreate-queue q session=e1 number=1", "session n1-1 nonce=y", 0},
	} {
		t.Run(test.name, func(t *testing.T) {
			s := newScenario(t)
			s.run(test.before + "\n----\n")
			v := s.fsm.View() // keeps the deleted records, so that Pebble cannot drop the range deletions
			defer v.Close()
			s.run(test.deletion + "\n----\n")
			if got := rangeDeletions(t, s.fsm); got != test.want {
				t.Errorf("%d range deletions were written, want %d", got, test.want)
			}
		})
	}
}

// rangeDeletions counts the range deletions in a checkpoint of the state.
func rangeDeletions(t *testing.T, f *FSM) (n int) {
	t.Helper()
	_, checkpoint, err := f.Snapshots().Open("live")
	if err != nil {
		t.Fatal(err)
	}
	defer checkpoint.Close()
	names, err := f.options.FS.List("state")
	if err != nil {
		t.Fatal(err)
	}
	at := slices.IndexFunc(names, func(name string) bool { return strings.HasPrefix(name, "tmp-") })
	db, err := pebble.Open("state/"+names[at], &pebble.Options{FS: f.options.FS, ReadOnly: true, Logger: testLogger{t}})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	levels, err := db.SSTables(pebble.WithProperties())
	if err != nil {
		t.Fatal(err)
	}
	for _, level := range levels {
		for _, table := range level {
			n += int(table.Properties.NumRangeDeletions)
		}
	}
	return n
}

// testLogger passes the messages of Pebble to a test.
type testLogger struct{ *testing.T }

func (l testLogger) Infof(format string, args ...any)  { l.Logf(format, args...) }
func (l testLogger) Errorf(format string, args ...any) { l.T.Errorf(format, args...) }
