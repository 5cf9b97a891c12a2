package replica

import (
	"errors"
	"net"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func sampleAppend() *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("a"), Addr: []byte("a")},
		Term:      2, PrevLogEntry: 7, PrevLogTerm: 1, LeaderCommitIndex: 6,
		Entries: []*raft.Log{
			{Index: 8, Term: 2, Type: raft.LogConfiguration, Data: []byte("data"), Extensions: []byte("more"), AppendedAt: time.Unix(5, 6)},
			{Index: 9, Term: 2, Type: raft.LogNoop},
		},
	}
}

// A field that a new version of the library adds would be lost on the way.
func TestAppendsHaveAllFieldsOfTheLibrary(t *testing.T) {
	for value, want := range map[reflect.Type]int{
		reflect.TypeFor[raft.AppendEntriesRequest](): 7, reflect.TypeFor[raft.AppendEntriesResponse](): 5,
		reflect.TypeFor[raft.RPCHeader](): 3, reflect.TypeFor[raft.Log](): 6,
	} {
		if value.NumField() != want {
			t.Errorf("%s has %d fields, and append.proto knows %d", value, value.NumField(), want)
		}
	}
}

func FuzzDecodeAppend(f *testing.F) {
	seed, _ := encodeAppend(sampleAppend()).MarshalVT()
	f.Add(seed)
	f.Add(seed[:len(seed)-3])
	f.Fuzz(func(t *testing.T, frame []byte) {
		_ = decodeAppendResponse(frame, new(raft.AppendEntriesResponse))
		first, err := decodeAppend(frame)
		if err != nil {
			return
		}
		once, _ := encodeAppend(first).MarshalVT()
		second, err := decodeAppend(once)
		if err != nil {
			t.Fatal(err)
		}
		if twice, _ := encodeAppend(second).MarshalVT(); string(once) != string(twice) {
			t.Errorf("%x became %x", once, twice)
		}
	})
}

func TestAppendsReachAMemberAfterAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := streams{}
		member := func(address raft.ServerAddress) *appendTransport {
			all[address] = &stream{address: address, all: all, dialled: make(chan net.Conn), closed: make(chan struct{})}
			_, library := raft.NewInmemTransport(address)
			own := newAppendTransport(library, all[address], func(raft.RPC) {})
			t.Cleanup(func() { _ = own.Close() })
			return own
		}
		leader, follower := member("a"), member("b")
		want := raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("b"), Addr: []byte("b")}, Term: 2, LastLog: 9, Success: true, NoRetryBackoff: true}
		exchange := func(failure error) {
			t.Helper()
			go func() {
				rpc := <-follower.Consumer()
				if !reflect.DeepEqual(rpc.Command, sampleAppend()) {
					t.Errorf("the follower gets %+v", rpc.Command)
				}
				rpc.Respond(&want, failure)
			}()
			var got raft.AppendEntriesResponse
			err := leader.AppendEntries("b", "b", sampleAppend(), &got)
			if (err == nil) != (failure == nil) || err == nil && !reflect.DeepEqual(got, want) {
				t.Errorf("the leader gets %+v and %v", got, err)
			}
		}
		exchange(nil)
		exchange(errors.New("the disk is full"))
		exchange(nil)
	})
}

func TestFollowersGetTheCommitIndexInBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var commits toldCommits
		job := []*raft.Log{{Data: []byte("job")}}
		for i, step := range []struct {
			after   time.Duration
			entries []*raft.Log
			told    bool
		}{{0, job, true}, {commitInterval - 1, job, false}, {1, job, true}, {0, nil, true}, {0, []*raft.Log{{Type: raft.LogConfiguration}}, true}} {
			time.Sleep(step.after)
			args := &raft.AppendEntriesRequest{Entries: step.entries, LeaderCommitIndex: 5}
			if commits.withhold("b", args); (args.LeaderCommitIndex == 5) != step.told {
				t.Errorf("request %d has the commit index %d", i+1, args.LeaderCommitIndex)
			}
		}
	})
}
