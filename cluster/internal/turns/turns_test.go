package turns

import (
	"math/rand/v2"
	"testing"

	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

type command struct {
	Turn
	number int
}

func TestCallersKeepTheirOrderAndLimitsHold(t *testing.T) {
	const limit = 20_000
	random := rand.New(rand.NewPCG(1, 2))
	var order Order
	var queue, rejected []command
	last, rejections := map[uint64]int{}, 0
	for number := range 50_000 {
		class := Class{Caller: random.Uint64N(4), Kind: Kind(random.IntN(2))}
		if number%3 == 0 {
			class.Caller = uint64(number)
		}
		size := 1 << random.IntN(12)
		queue = Insert(queue, command{order.Next(class, size, size), number})
		queue, rejected = Shed(&order, queue, class.Kind, limit)
		rejections += len(rejected)
		n := min(len(queue), random.IntN(10)/9*8)
		Serve(&order, queue, n)
		for _, c := range queue[:n] {
			if c.number < last[c.Caller] {
				t.Fatalf("command %d follows %d of the same caller", c.number, last[c.Caller])
			}
			last[c.Caller] = c.number
		}
		queue = queue[n:]
		var bytes [2]int
		for _, c := range queue {
			bytes[c.Kind] += c.bytes
		}
		if bytes != order.bytes || max(bytes[Send], bytes[Other]) > limit {
			t.Fatalf("%v bytes wait, and %v are counted", bytes, order.bytes)
		}
	}
	if rejections == 0 || len(order.finishes) > 2*maxIdleCallers {
		t.Errorf("%d rejections, and %d remembered callers", rejections, len(order.finishes))
	}
}

func TestClassOf(t *testing.T) {
	classOf := func(c *fsmpb.Command) Class {
		encoded, err := c.MarshalVT()
		if err != nil {
			t.Fatal(err)
		}
		return ClassOf(encoded)
	}
	callers := map[uint64]bool{}
	for _, same := range [][2]*fsmpb.Principal{
		{nil, {}},
		{{User: 1, Family: 1}, {User: 1, Family: 2, SigningKey: "next"}},
		{{User: 2}, {User: 2, Version: 1}},
		{{ApiKey: []byte("a")}, {ApiKey: []byte("a"), SigningKey: "sqs"}},
		{{ApiKey: []byte("b")}, {ApiKey: []byte("b")}},
		{{Subject: &fsmpb.Subject{Id: "a"}}, {Subject: &fsmpb.Subject{Id: "a"}}},
	} {
		a, b := classOf(&fsmpb.Command{Principal: same[0]}), classOf(&fsmpb.Command{Principal: same[1]})
		if a != b || callers[a.Caller] {
			t.Errorf("%v are the callers %d and %d, after %v", same, a.Caller, b.Caller, callers)
		}
		callers[a.Caller] = true
	}
	for c, want := range map[*fsmpb.Command]Kind{
		{Op: &fsmpb.Command_SendMessage{SendMessage: &fsmpb.SendMessage{}}}:       Send,
		{Op: &fsmpb.Command_MergedSends{MergedSends: &fsmpb.Merged{}}}:            Send,
		{Op: &fsmpb.Command_Merged{Merged: &fsmpb.Merged{}}}:                      Other,
		{Op: &fsmpb.Command_DeleteMessage{DeleteMessage: &fsmpb.DeleteMessage{}}}: Other,
	} {
		if got := classOf(c).Kind; got != want {
			t.Errorf("%v has the kind %d, want %d", c, got, want)
		}
	}
}
