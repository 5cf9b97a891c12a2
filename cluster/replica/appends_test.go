package replica

import (
	"errors"
	"net"
	"reflect"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/transport"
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

// agingLayer can pretend that the other member has no append service.
type agingLayer struct {
	*stream
	old *atomic.Bool
}

func (l agingLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if l.old.Load() {
		return nil, transport.ErrNoAppends
	}
	return l.stream.Dial(to, timeout)
}

// libraryTransport counts the requests that it carries.
type libraryTransport struct {
	*raft.InmemTransport
	appends atomic.Int64
}

func (l *libraryTransport) AppendEntries(id raft.ServerID, at raft.ServerAddress, args *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	l.appends.Add(1)
	return l.InmemTransport.AppendEntries(id, at, args, resp)
}

func TestAppendsReachAMemberBeforeAndAfterItsUpgrade(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, old := streams{}, new(atomic.Bool)
		member := func(address raft.ServerAddress) (*appendTransport, *libraryTransport) {
			all[address] = &stream{address: address, all: all, dialled: make(chan net.Conn), closed: make(chan struct{})}
			_, memory := raft.NewInmemTransport(address)
			library := &libraryTransport{InmemTransport: memory}
			own := newAppendTransport(library, agingLayer{all[address], old}, func(raft.RPC) {})
			t.Cleanup(func() { _ = own.Close() })
			return own, library
		}
		leader, library := member("a")
		follower, itsLibrary := member("b")
		library.Connect("b", itsLibrary.InmemTransport)
		want := raft.AppendEntriesResponse{RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("b"), Addr: []byte("b")}, Term: 2, LastLog: 9, Success: true, NoRetryBackoff: true}
		exchange := func(failure error, viaLibrary int64) {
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
			if (err == nil) != (failure == nil) || err == nil && !reflect.DeepEqual(got, want) || library.appends.Load() != viaLibrary {
				t.Errorf("the leader gets %+v and %v, and the library has carried %d requests", got, err, library.appends.Load())
			}
		}
		old.Store(true)
		exchange(nil, 1)
		old.Store(false)
		exchange(errors.New("the member restarts"), 2)
		exchange(nil, 2)
		exchange(errors.New("the disk is full"), 2)
		exchange(nil, 2)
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
