//go:build system

package compatibility

import (
	"errors"
	"testing"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

func TestSystemBreakOfWritesToDeadLetters(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level4, stopForeignDeadLetter)
}

func stopForeignDeadLetter(t *testing.T, _, binary string) []string {
	s := stockWithKey(t, binary, "send dead")
	s.create("dead", client.QueueSettings{})
	s.create("pay", client.QueueSettings{DeadLetterQueue: "dead"})
	s.send("pay", client.Message{Body: "order", Key: "17"})
	get(s.api.Return(t.Context(), "pay", client.ByKey("17"), client.ReturnOptions{Dead: true}))(t)
	_, err := s.producer().Stop(t.Context(), "dead", client.ByKey("17"), "customer")
	return missingRight(t, "the stop", err)
}

func TestSystemBreakOfReadingASuccessor(t *testing.T) {
	t.Parallel()
	showBreak(t, expectFailures(t), release.Level4, readForeignSuccessor)
}

func readForeignSuccessor(t *testing.T, _, binary string) []string {
	s := stockWithKey(t, binary, "send carts")
	s.create("carts", client.QueueSettings{})
	item := client.Message{Body: "item", Key: "ada", IfExists: client.IfExistsSignal}
	get(s.producer().Send(t.Context(), "carts", item))(t)
	jobs := get(s.api.Receive(t.Context(), "carts", client.ReceiveOptions{}))(t)
	s.send("carts", item)
	must(t, s.api.Delete(t.Context(), "carts", jobs[0].ReceiptHandle))
	_, err := s.producer().PeekOne(t.Context(), "carts", client.ByKey("ada"))
	return missingRight(t, "the peek", err)
}

// stockWithKey starts an empty node whose producer has one right.
func stockWithKey(t *testing.T, binary, right string) *stock {
	c := newCluster(t, binary, 1)
	must(t, c.Open(t.Context()))
	s := &stock{t: t, c: c, api: c.admin()}
	s.key = get(s.api.CreateAPIKey(t.Context(), "producer", []string{right}, 0))(t)
	return s
}

func missingRight(t *testing.T, request string, err error) (failures []string) {
	if rejection, ok := errors.AsType[*client.Error](err); ok && rejection.Code == client.CodeForbidden {
		return []string{request + " needs " + rejection.Right}
	}
	must(t, err)
	return nil
}
