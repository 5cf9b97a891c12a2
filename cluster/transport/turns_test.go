package transport

import (
	"errors"
	"slices"
	"testing"

	"github.com/fastqueue/fastqueue/cluster/internal/turns"
)

func TestCallersTakeTurnsOnLink(t *testing.T) {
	l := &link{out: newOutbox(), pending: map[uint64]*call{}, running: true}
	enqueue := func(class turns.Class, size int) *call {
		c, it := newCall(), item{id: l.lastID.Add(1), bytes: make([]byte, size)}
		c.caller, it.Class = class.Caller, class
		if err := l.enqueue(it, c); err != nil {
			t.Fatal(err)
		}
		return c
	}
	var last *call
	for range 4 {
		last = enqueue(turns.Class{Caller: 1}, maxQueued/4)
	}
	enqueue(turns.Class{Caller: 1, Kind: turns.Other}, 100) // 5 is a long poll
	if err := l.stopWaiting(5); err != nil {                // 6 ends it
		t.Fatal(err)
	}
	enqueue(turns.Class{Caller: 2}, 100)

	failure, _ := errors.AsType[*CallError](last.err)
	if !errors.Is(last.err, ErrOverloaded) || failure.Sent {
		t.Errorf("the last send of the largest caller got %v", last.err)
	}
	var sent []uint64
	for len(l.out.items) > 0 {
		for _, it := range l.take(nil) {
			sent = append(sent, it.id)
		}
	}
	if want := []uint64{7, 1, 2, 3, 5, 6}; !slices.Equal(sent, want) || l.out.bytes != 0 {
		t.Errorf("sent %v, want %v; %d bytes are left", sent, want, l.out.bytes)
	}
}

func TestCallerCannotUseUpRequestsOfMember(t *testing.T) {
	e := &exchange{byClass: map[turns.Class]int{}}
	noisy := turns.Class{Caller: 1}
	if !e.admit(noisy, maxHandled) || e.admit(noisy, 1) {
		t.Error("the limit of a caller is wrong")
	}
	if !e.admit(turns.Class{Caller: 2}, 1) || !e.admit(turns.Class{Caller: 1, Kind: turns.Other}, 1) {
		t.Error("the sends of one caller keep out other requests")
	}
}
