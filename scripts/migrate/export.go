//go:build ignore

// Export applies the log of a stopped node to its state, and writes the records to standard output. run.sh builds it with the
// packages of version 0.1, because only they can apply its entries. It changes DIR, so it needs a copy.
//
//	export DIR LOG_STORE
package main

import (
	"bufio"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/hashicorp/raft"
	"google.golang.org/protobuf/proto"

	"github.com/fastqueue/fastqueue/cluster/logstore"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/store"
)

func main() {
	if len(os.Args) != 3 {
		check(fmt.Errorf("this program is a part of the migration: run migrate"))
	}
	go func() { // ends with the migration, also if that is killed
		_, _ = io.Copy(io.Discard, os.Stdin)
		os.Exit(0)
	}()
	logs, err := logstore.Open(filepath.Join(os.Args[1], "log"), logstore.Kind(os.Args[2]), logstore.Options{Fatal: check})
	check(err)
	f, err := fsm.Open(filepath.Join(os.Args[1], "state"), fsm.Options{Fatal: check})
	check(err)
	log := replay(logs, f)

	out := bufio.NewWriter(os.Stdout)
	e := exporter{f.Store().NewReader(), gob.NewEncoder(out)}
	e.write(record{Log: log})
	check(out.Flush())
	e.cluster(f.Keys())
	users := e.users()
	e.apiKeys()
	e.queues()
	for _, user := range users {
		e.sends(user)
	}
	e.write(record{End: true})
	check(out.Flush())
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// replay applies all entries that the state lacks. The node cannot know which of them were committed.
func replay(logs logstore.Store, f *fsm.FSM) *oldLog {
	p, installed := f.Position(), f.Store().Installed()
	check(logstore.Reconcile(logs, logstore.Applied{Index: p.Index, Term: p.Term, InstalledIndex: installed.Index, InstalledTerm: installed.Term}))
	last, err := logs.LastIndex()
	check(err)
	end := &oldLog{Term: p.Term, Entry: p.Index}
	for end.Entry < last {
		var entry raft.Log
		check(logs.GetLog(end.Entry+1, &entry))
		if entry.Type == raft.LogCommand || entry.Type == raft.LogConfiguration {
			f.Apply(&entry)
		}
		end.Term, end.Entry = entry.Term, entry.Index
	}
	for _, s := range f.Position().Configuration.Servers {
		if s.Suffrage == raft.Voter {
			end.Voters = append(end.Voters, string(s.ID))
		}
	}
	return end
}

type exporter struct {
	state *store.Reader
	out   *gob.Encoder
}

func (e exporter) write(r record) { check(e.out.Encode(r)) }

// each decodes the values from lower to below upper.
func each[M any, P interface {
	*M
	proto.Message
}](e exporter, lower, upper []byte, use func(key []byte, m P)) {
	e.state.Scan(lower, upper, func(key, value []byte) bool {
		m := P(new(M))
		check(proto.Unmarshal(value, m))
		use(key, m)
		return true
	})
}

func (e exporter) cluster(keys *fsmpb.Keys) {
	value, ok := e.state.Get(store.ClusterKey())
	if !ok {
		check(fmt.Errorf("the state has no cluster"))
	}
	var c fsmpb.Cluster
	check(proto.Unmarshal(value, &c))
	clock, _ := e.state.Get(store.ClockKey())
	out := &oldCluster{NowMs: int64(binary.BigEndian.Uint64(clock)), NextID: binary.BigEndian.Uint64(clock[8:]), ReceiptKey: c.ReceiptKey}
	for _, k := range keys.SigningKeys {
		out.SigningKeys = append(out.SigningKeys, oldSecret{ID: k.Id, Secret: k.Secret})
	}
	for _, k := range c.JoinKeys {
		out.JoinKeys = append(out.JoinKeys, oldSecret{k.Id, k.Key, k.CreatedMs})
	}
	e.write(record{Cluster: out})
}

func (e exporter) users() (ids []uint64) {
	lower, upper := store.Users()
	each(e, lower, upper, func(_ []byte, u *fsmpb.User) {
		out := &oldUser{ID: u.Id, Version: u.Version, Name: u.Name, PasswordHash: u.PasswordHash, Admin: u.Role == fsm.RoleAdmin, CreatedMs: u.CreatedMs}
		lower, upper := store.Families(u.Id)
		each(e, lower, upper, func(_ []byte, f *fsmpb.TokenFamily) {
			login := oldLogin{ID: f.Id, Current: oldRotation{f.Generation, f.RotatedMs}}
			for _, r := range f.Recent {
				login.Recent = append(login.Recent, oldRotation{r.Generation, r.RotatedMs})
			}
			if f.UserVersion == u.Version { // others are revoked
				out.Logins = append(out.Logins, login)
			}
		})
		e.write(record{User: out})
		ids = append(ids, u.Id)
	})
	return ids
}

func (e exporter) apiKeys() {
	table := store.APIKey(nil)
	each(e, table, []byte{table[0] + 1}, func(_ []byte, k *fsmpb.APIKey) {
		e.write(record{APIKey: &oldAPIKey{
			ID: k.Id, User: k.User, UserName: k.UserName, Name: k.Name, Hint: k.Hint, Hash: k.Hash,
			CreatedMs: k.CreatedMs, ExpiresMs: k.ExpiresMs, LastUsedMs: k.LastUsedMs,
		}})
	})
}

func (e exporter) queues() {
	lower, upper := store.Queues()
	each(e, lower, upper, func(_ []byte, q *fsmpb.Queue) {
		e.write(record{Queue: &oldQueue{
			ID: q.Id, NextSequence: q.NextSequence, Name: q.Name, CreatedMs: q.CreatedMs,
			MaxLength: q.Settings.GetMaxLength(), VisibilityTimeoutS: q.Settings.GetVisibilityTimeoutS(),
			Ready: q.Ready, Delayed: q.Delayed, Leased: q.Leased,
		}})
		lower, upper := store.Messages(q.Id)
		each(e, lower, upper, func(key []byte, m *fsmpb.Message) {
			e.write(record{Message: e.message(q, binary.BigEndian.Uint64(key[len(key)-8:]), m)})
		})
	})
}

// message adds the delivery state, which fsm/delivery.go of the old commit encodes.
func (e exporter) message(q *fsmpb.Queue, sequence uint64, m *fsmpb.Message) *oldMessage {
	b, ok := e.state.Get(store.ReadyKey(q.Id, 0, sequence))
	if !ok {
		b, _ = e.state.Get(store.UnreadyKey(q.Id, sequence))
	}
	next := func() uint64 {
		v, n := binary.Uvarint(b)
		if n <= 0 {
			check(fmt.Errorf("message %d of the queue %s has no valid state", sequence, q.Name))
		}
		b = b[n:]
		return v
	}
	next() // the size of the content
	return &oldMessage{
		Sequence: sequence, Content: m.Content, SentMs: m.SentMs,
		Deliveries: uint32(next()), Attempts: uint32(next()), FirstReceiveMs: int64(next()), UntilMs: int64(next()), Leased: next() == 1,
	}
}

func (e exporter) sends(user uint64) {
	lower, upper := store.Results(user)
	each(e, lower, upper, func(_ []byte, all *fsmpb.RememberedResults) {
		for _, r := range all.Results {
			var result fsmpb.Result
			check(proto.Unmarshal(r.Result, &result))
			sent := result.GetSend()
			out := &oldSend{User: user, Queue: sent.Queue, Name: r.Name, RequestHash: r.RequestHash, BornMs: all.BornMs, First: sent.Messages[0].Sequence}
			for _, m := range sent.Messages {
				if out.QueueFull = m.Error != nil; !out.QueueFull {
					out.Stored++
				}
			}
			e.write(record{Send: out})
		}
	})
}
