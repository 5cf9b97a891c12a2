package fsm

import (
	"fmt"
	"strings"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// A log entry moves a limited number of messages, so that it does not stop the cluster.
func TestEntriesMoveLimitedContents(t *testing.T) {
	for _, test := range []struct {
		messages, size, want int // how many messages one entry can move
	}{
		{1_100, 1, 1_000},
		{30, 100_000, 10},
		{3, 900_000, 1},
	} {
		t.Run(fmt.Sprintf("%d bytes", test.size), func(t *testing.T) {
			s := newScenario(t)
			s.run("create-queue dead\ncreate-queue q attempts=1 dead-letters=dead max=2000\n----\n")
			s.run("send q" + strings.Repeat(" "+strings.Repeat("x", test.size), test.messages) + "\n----\n")

			// The rest stays where it is, and the error says so.
			all := &fsmpb.ReturnMessage{Queue: "q"}
			for number := range test.messages {
				all.Returns = append(all.Returns, &fsmpb.MessageReturn{Receipt: &fsmpb.Receipt{Number: uint64(number + 1)}, Queue: "dead"})
			}
			moved := 0
			for _, m := range s.apply(&fsmpb.Command{Principal: s.admin, Op: &fsmpb.Command_ReturnMessage{ReturnMessage: all}}).GetReturn().Messages {
				if m.Error == nil {
					moved++
				} else if m.Error.Code != errcode.TooManyMoves {
					t.Fatalf("a message was not moved: %v", m.Error)
				}
			}
			if moved != test.want {
				t.Errorf("one entry moved %d messages, want %d", moved, test.want)
			}

			// Expired leases wait for the next entry, which the leader proposes at once.
			for strings.Contains(s.run("receive q max=1000 visibility=1s\n----\n"), "lease=1s") {
			}
			for left := test.messages - moved; left > 0; {
				left -= min(left, test.want)
				if got := s.run("tick 1s\nshow q\n----\n"); !strings.Contains(got, fmt.Sprintf("leased=%d ", left)) {
					t.Fatalf("want %d leased messages after an entry: %s", left, got)
				}
			}
		})
	}
}

func TestMovedMessagesOutliveTheirQueue(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue old\ncreate-queue new\nsend old" + strings.Repeat(" n", 600) + "\n----\n")
	v := s.fsm.View() // keeps the deleted records, so that Pebble cannot drop the range deletions
	defer v.Close()
	got := s.run("return old m7 to=new\ndelete-queue old\nreceive new\n----\n")
	if !strings.HasSuffix(got, "m7 \"n\" receipt=r1 count=1 lease=30s\n") {
		t.Errorf("the message has gone: %s", got[max(0, len(got)-200):])
	}
	if n := rangeDeletions(t, s.fsm); n == 0 {
		t.Error("the queue was not deleted with range deletions, so this test has no effect")
	}
}

// A moved message can be older than the one that a view has found before.
func TestOldestMessageMayArriveLater(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue a\ncreate-queue b\nsend b x\ntick 1m\nsend a y\ntick 1m\nsend b z\ndelete b m1\nreturn a m2 to=a\n----\n")
	oldest := func() int64 {
		v := s.fsm.View()
		defer v.Close()
		return s.now - v.Queue("b").OldestMs
	}
	if got := oldest(); got != 0 {
		t.Fatalf("the oldest message is %d ms old", got)
	}
	s.run("return a m2 to=b\n----\n")
	if got := oldest(); got != 60_000 {
		t.Errorf("the oldest message is %d ms old, want a minute", got)
	}
}
