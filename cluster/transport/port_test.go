package transport

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/fastqueue/fastqueue/cluster/clusterpb"
)

// rawDial connects to p over TLS with the key of a node, sends first and returns the response.
func rawDial(t *testing.T, p *Port, name string, first []byte) (*tls.Conn, error) {
	t.Helper()
	certificate := must(selfSigned(testKey(name)))(t)
	config := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS13, Certificates: []tls.Certificate{certificate}}
	conn, err := tls.Dial("tcp", p.Addr().String(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { closeQuietly(conn) })
	if err := conn.SetDeadline(time.Now().Add(patience)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Write(first); err != nil {
		t.Fatal(err)
	}
	return conn, readAnswer(conn)
}

func TestPreambleMismatches(t *testing.T) {
	good := preamble{service: serviceRPC, cluster: testCluster, sender: idOf("a"), receiver: idOf("b")}
	with := func(change func(*preamble)) preamble {
		p := good
		change(&p)
		return p
	}
	tests := []struct {
		name   string
		key    string
		pre    preamble
		reason string
	}{
		{"another key", "x", good, "does not have the key of a-"},
		{"not a member", "x", with(func(p *preamble) { p.sender = idOf("x") }), "not a member"},
		{"sender", "a", with(func(p *preamble) { p.sender = idOf("c") }), "does not have the key of c-"},
		{"cluster", "a", with(func(p *preamble) { p.cluster = "cluster-2" }), "belongs to the cluster cluster-1, not to cluster-2"},
		{"receiver", "a", with(func(p *preamble) { p.receiver = "d" }), "not d"},
		{"group", "a", with(func(p *preamble) { p.group = 9 }), "raft group 9 is not served here"},
		{"service", "a", with(func(p *preamble) { p.service = 77 }), "service 77 is not known here"},
		{"join with names", "x", with(func(p *preamble) { p.service = serviceJoin }), "names neither itself nor a cluster"},
		{"join not served", "x", preamble{service: serviceJoin}, "join is not served here"},
	}
	handled := make(chan struct{}, 1)
	p := memberPort(t, newDirectory(), "b", Options{
		Handler: handlerFunc(func(context.Context, string, *clusterpb.Request, func(*clusterpb.Response)) { handled <- struct{}{} }),
		Authorize: func(id string) error {
			if id != idOf("a") {
				return errors.New("not a member")
			}
			return nil
		},
	})
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			first := must(test.pre.encode())(t)
			conn, err := rawDial(t, p, test.key, first)
			var r *rejection
			if !errors.As(err, &r) || !strings.Contains(r.text, test.reason) {
				t.Errorf("answer %v, want a refusal with %q", err, test.reason)
			}
			if test.key == "x" && err != nil && strings.Contains(err.Error(), testCluster) {
				t.Errorf("a stranger was told the cluster id: %v", err)
			}
			if n, err := conn.Read(make([]byte, 1)); err == nil {
				t.Errorf("%d bytes after a refusal", n)
			}
		})
	}
	if len(handled) > 0 {
		t.Error("a refused connection reached the service")
	}
}

func TestPreambleOfAnotherVersion(t *testing.T) {
	p := listen(t, Options{})
	b := must(preamble{service: serviceJoin}.encode())(t)
	b[len(preambleMagic)] = 9
	var r *rejection
	if _, err := rawDial(t, p, "new", b); !errors.As(err, &r) || !strings.Contains(r.text, "protocol version 9") {
		t.Errorf("answer %v, want a refusal that names version 9", err)
	}
	if _, err := rawDial(t, p, "new", []byte("GET / HTTP/1.1\r\n\r\n")); !errors.Is(err, io.EOF) {
		t.Errorf("answer to something else: %v, want none", err)
	}
}

func TestNodeWithoutClusterRejectsMembers(t *testing.T) {
	d := newDirectory()
	a := memberPort(t, d, "a", Options{})
	empty := listen(t, Options{})
	d.set(idOf("b"), empty.Addr().String())
	if _, err := a.dialMember(contextFor(t), idOf("b"), serviceRaft, openTimeout); err == nil || !strings.Contains(err.Error(), "does not have the key of b-") {
		t.Errorf("dialing a node of no cluster: %v", err)
	}
	if _, err := empty.RaftLayer().Dial(raft.ServerAddress(idOf("a")), openTimeout); err == nil || !strings.Contains(err.Error(), "no cluster yet") {
		t.Errorf("a node of no cluster dialed: %v", err)
	}
}

func TestDialerVerifiesMember(t *testing.T) {
	d := newDirectory()
	a, b := memberPort(t, d, "a", Options{}), memberPort(t, d, "b", Options{})
	d.set(idOf("c"), b.Addr().String())
	if _, err := a.RaftLayer().Dial(raft.ServerAddress(idOf("c")), openTimeout); err == nil || !strings.Contains(err.Error(), "does not have the key of c-") {
		t.Errorf("another member at the address: %v", err)
	}
	if _, err := a.RaftLayer().Dial(raft.ServerAddress(idOf("nobody")), openTimeout); err == nil {
		t.Error("an id without address was dialed")
	}
}

// A removed member loses its open connections to both services, and those that others have to it.
func TestForgottenMemberIsLockedOut(t *testing.T) {
	d := newDirectory()
	var removed atomic.Bool
	a := memberPort(t, d, "a", Options{Handler: handlerFunc(echo)})
	b := memberPort(t, d, "b", Options{Handler: handlerFunc(echo), Authorize: func(string) error {
		if removed.Load() {
			return ErrRemoved
		}
		return nil
	}})
	open := []net.Conn{
		must(a.dialMember(contextFor(t), idOf("b"), serviceRaft, openTimeout))(t),
		must(a.dialMember(contextFor(t), idOf("b"), serviceRPC, openTimeout))(t),
		must(b.dialMember(contextFor(t), idOf("a"), serviceRaft, openTimeout))(t),
	}
	must(a.RaftLayer().Accept())(t)
	must(b.RaftLayer().Accept())(t)
	removed.Store(true)
	b.Forget(func(id string) bool { return id == idOf("a") })
	for i, c := range open {
		if err := c.SetReadDeadline(time.Now().Add(patience)); err != nil && !errors.Is(err, net.ErrClosed) {
			t.Fatal(err)
		}
		if _, err := io.Copy(io.Discard, c); errors.Is(err, os.ErrDeadlineExceeded) {
			t.Errorf("connection %d is still open", i)
		}
	}
	for _, s := range []service{serviceRaft, serviceRPC} {
		if _, err := a.dialMember(contextFor(t), idOf("b"), s, openTimeout); !errors.Is(err, ErrRemoved) {
			t.Errorf("%s after the removal: %v", s, err)
		}
	}
}

func TestRaftLayerCarriesBytes(t *testing.T) {
	d := newDirectory()
	a := memberPort(t, d, "a", Options{})
	b := memberPort(t, d, "b", Options{})
	if got := b.RaftLayer().Addr().String(); got != idOf("b") {
		t.Errorf("the raft layer's address is %q, want the id", got)
	}
	accepted := make(chan net.Conn, 1)
	go func() {
		c, err := b.RaftLayer().Accept()
		if err != nil {
			close(accepted)
			return
		}
		accepted <- c
	}()
	out := must(a.RaftLayer().Dial(raft.ServerAddress(idOf("b")), patience))(t)
	in := receive(t, "the connection is accepted", accepted)
	if _, err := out.Write([]byte("append")); err != nil {
		t.Fatal(err)
	}
	got := make([]byte, 6)
	if _, err := io.ReadFull(in, got); err != nil || string(got) != "append" {
		t.Errorf("read %q, %v", got, err)
	}
	if err := b.RaftLayer().Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := b.RaftLayer().Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("accept after close: %v", err)
	}
}

func TestCloseEndsOpenConnections(t *testing.T) {
	d := newDirectory()
	a := memberPort(t, d, "a", Options{})
	b := memberPort(t, d, "b", Options{Handler: handlerFunc(echo)})
	c := must(a.dialMember(contextFor(t), idOf("b"), serviceRPC, openTimeout))(t)
	if err := b.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.Copy(io.Discard, c); err != nil {
		t.Logf("the connection ended with %v", err)
	}
	eventually(t, "b forgets its connections", func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		return len(b.conns) == 0
	})
	if err := b.Close(); err != nil {
		t.Errorf("closing again: %v", err)
	}
}

// TestRaftPairReplicates runs Raft over the port, with IDs as server addresses.
func TestRaftPairReplicates(t *testing.T) {
	d := newDirectory()
	var servers []raft.Server
	for _, name := range []string{"a", "b"} {
		servers = append(servers, raft.Server{ID: raft.ServerID(idOf(name)), Address: raft.ServerAddress(idOf(name))})
	}
	fsms := map[string]*raft.MockFSM{"a": {}, "b": {}}
	nodes := make(map[string]*raft.Raft)
	for id, fsm := range fsms {
		p := memberPort(t, d, id, Options{})
		trans := raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: p.RaftLayer(), MaxPool: 3, Timeout: patience, MaxRPCsInFlight: 1, MsgpackUseNewTimeFormat: true,
		})
		config := raft.DefaultConfig()
		config.LocalID = raft.ServerID(idOf(id))
		config.LogLevel = "ERROR"
		store := raft.NewInmemStore()
		snapshots := raft.NewInmemSnapshotStore()
		if err := raft.BootstrapCluster(config, store, store, snapshots, trans, raft.Configuration{Servers: servers}); err != nil {
			t.Fatal(err)
		}
		nodes[id] = must(raft.NewRaft(config, fsm, store, store, snapshots, trans))(t)
		t.Cleanup(func() {
			if err := errors.Join(nodes[id].Shutdown().Error(), trans.Close()); err != nil {
				t.Error(err)
			}
		})
	}
	var leader *raft.Raft
	eventually(t, "a leader is elected", func() bool {
		for _, n := range nodes {
			if n.State() == raft.Leader {
				leader = n
			}
		}
		return leader != nil
	})
	if err := leader.Apply([]byte("x"), patience).Error(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "both apply the entry", func() bool {
		return len(fsms["a"].Logs()) == 1 && len(fsms["b"].Logs()) == 1
	})
	for _, n := range nodes {
		address, id := n.LeaderWithID()
		if string(address) != string(id) {
			t.Errorf("the leader %s has the address %s", id, address)
		}
	}
}
