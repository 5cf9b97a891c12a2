package fsm

import (
	"errors"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/internal/jobstate"
	"github.com/fastqueue/fastqueue/fsm/jobid"
)

func TestAdvanceHandlesALimitedNumberOfTimers(t *testing.T) {
	s := newScenario(t)
	s.outcome(&fsmpb.Command{Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{
		Name: "q", Settings: &fsmpb.QueueSettings{MaxLength: unlimited, VisibilityTimeoutS: 30},
	}}})
	messages := make([]*fsmpb.NewMessage, 2_500)
	for i := range messages {
		messages[i] = &fsmpb.NewMessage{Content: []byte("x"), DelayS: new(uint32(10))}
	}
	s.outcome(&fsmpb.Command{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{Queue: "q", Messages: messages}}})
	s.now += 10_000
	for i, want := range []int64{1_000, 2_000, 2_500} {
		s.outcome(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})
		if got, _ := s.fsm.ReadyMessages("q"); got != want {
			t.Errorf("after tick %d: %d ready, want %d", i+1, got, want)
		}
		if left := s.fsm.NextDue() <= s.fsm.Now(); left != (want < 2_500) {
			t.Errorf("after tick %d: work left over is %v", i+1, left)
		}
	}
}

func TestUnknownCommandStopsReplica(t *testing.T) {
	var fatal error
	f, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(err error) { fatal = err }})
	if err != nil {
		t.Fatal(err)
	}
	s := newScenario(t)
	f.ApplyBatch(s.logs)
	newer := protowire.AppendBytes(protowire.AppendTag(nil, 500, protowire.BytesType), []byte("an operation of a newer version"))
	ofAdmin := append(encode(&fsmpb.Command{Principal: s.admin}), newer...)
	for name, entry := range map[string][]byte{
		"an unknown command without a principal": encode(&fsmpb.Entry{Commands: [][]byte{newer}}),
		"an unknown command of the admin":        encode(&fsmpb.Entry{Commands: [][]byte{ofAdmin}}),
		"a damaged entry":                        {0xff},
		"a damaged command":                      encode(&fsmpb.Entry{Commands: [][]byte{{0xff}}}),
	} {
		fatal = nil
		func() {
			defer func() {
				if recover() == nil {
					t.Errorf("%s: Apply returned", name)
				}
			}()
			f.Apply(&raft.Log{Index: 2, Term: 1, Type: raft.LogCommand, Data: entry})
		}()
		if fatal == nil || !strings.Contains(fatal.Error(), "log entry 2") {
			t.Errorf("%s: the process ended with %v, want an error about log entry 2", name, fatal)
		}
	}
	if before := f.Applied(); before != 1 {
		t.Errorf("applied index is %d, want 1", before)
	}
}

func TestAppliedEntriesAreSkipped(t *testing.T) {
	s := newScenario(t)
	s.run("create-queue q\nsend q \"a\"\n----\n")
	before := contents(s.fsm)
	for _, result := range s.fsm.ApplyBatch(s.logs) {
		if result != nil {
			t.Errorf("an entry was applied again: %v", result)
		}
	}
	if after := contents(s.fsm); after != before {
		t.Error(firstDifference(after, before))
	}
}

func TestRevokedTokensAreRejected(t *testing.T) {
	s := newScenario(t)
	s.run("register alice\n----\n")
	alice := s.user("alice")
	send := func(p *fsmpb.Principal) string {
		r := s.apply(&fsmpb.Command{Principal: p, Op: &fsmpb.Command_CreateQueue{CreateQueue: &fsmpb.CreateQueue{Name: "q"}}})
		return r.GetError().GetCode()
	}
	if got := send(nil); got != errcode.Unauthenticated {
		t.Errorf("without a principal: %q", got)
	}
	s.run("change-password alice\n----\n")
	if got := send(alice); got != errcode.Unauthenticated {
		t.Errorf("after a change of the password: %q", got)
	}
	if got := send(s.user("alice")); got != "" {
		t.Errorf("with the new version: %q", got)
	}
}

func TestReceiptHandlesCannotBeGuessed(t *testing.T) {
	r := &fsmpb.Receipt{Queue: 7, Number: 9, Delivery: 2}
	handle := jobid.NewReceipts([]byte("key")).Encode(r)
	got, ok := jobid.NewReceipts([]byte("key")).Decode(handle)
	if !ok || got.Queue != 7 || got.Number != 9 || got.Delivery != 2 {
		t.Fatalf("decoded %v, %v", got, ok)
	}
	if _, ok := jobid.NewReceipts([]byte("another key")).Decode(handle); ok {
		t.Error("a handle of another cluster is accepted")
	}
	for i := range handle {
		b := []byte(handle)
		b[i] ^= 1
		if _, ok := jobid.NewReceipts([]byte("key")).Decode(string(b)); ok {
			t.Errorf("a handle with character %d changed is accepted", i)
		}
	}
	if got := jobid.Format(0x123456789abcdef); got != "00000000-0000-0000-0123-456789abcdef" {
		t.Errorf("message id %s", got)
	}
}

func FuzzDecodeReceipt(f *testing.F) {
	f.Add(jobid.NewReceipts([]byte("key")).Encode(&fsmpb.Receipt{Queue: 1, Number: 2, Delivery: 3}))
	f.Add("")
	f.Fuzz(func(t *testing.T, handle string) {
		if r, ok := jobid.NewReceipts([]byte("key")).Decode(handle); ok && jobid.NewReceipts([]byte("key")).Encode(r) != handle {
			t.Errorf("%q is another spelling of a handle", handle)
		}
	})
}

func FuzzDecodeMessageState(f *testing.F) {
	m := jobstate.Message{State: jobstate.Leased, Size: 1, At: 2, Deliveries: 3, Attempts: 4, First: 5, Received: 6, Worker: "w", Failed: true}
	f.Add(m.Encode())
	f.Add([]byte{})
	f.Fuzz(func(t *testing.T, b []byte) {
		if d, ok := jobstate.Decode(7, b); ok {
			if again, ok := jobstate.Decode(7, d.Encode()); !ok || again != d {
				t.Errorf("%x decodes to %+v and back to %+v", b, d, again)
			}
		}
	})
}

// FuzzApply applies random bytes as an entry. The replica must either stop or keep its counters
// correct.
func FuzzApply(f *testing.F) {
	f.Add(encode(&fsmpb.Entry{NowMs: 5, Commands: [][]byte{encode(&fsmpb.Command{Op: &fsmpb.Command_Tick{Tick: &fsmpb.Tick{}}})}}))
	f.Add([]byte{0xff})
	for seed := range uint64(8) {
		f.Add(newGenerator(seed).entry())
	}
	errStopped := errors.New("stopped")
	f.Fuzz(func(t *testing.T, entry []byte) {
		s, err := Open("state", Options{FS: vfs.NewMem(), Fatal: func(error) { panic(errStopped) }})
		if err != nil {
			t.Fatal(err)
		}
		defer func() {
			r := recover()
			if r != nil && r != errStopped {
				panic(r)
			}
			if err := s.Close(); err != nil && r == nil { // a replica that stopped may have open iterators
				t.Error(err)
			}
		}()
		s.Apply(&raft.Log{Index: 1, Term: 1, Type: raft.LogCommand, Data: entry})
		checkCounters(t, s)
		checkUsers(t, s)
	})
}
