//go:build long

package cluster

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
)

func (c *testCluster) setFull(full bool) {
	c.propose(0, &fsmpb.Command{Op: &fsmpb.Command_PutQuota{PutQuota: &fsmpb.PutQuota{Prefix: "q", Full: &full}}})
}

// Each way sends through a follower. A send with the same number is a retry.
func TestRejectedSendsStayOutOfTheLog(t *testing.T) {
	t.Parallel()
	request := func(c *virtualCluster, number int, messages ...*fsmpb.NewMessage) (uint64, *fsmpb.Error) {
		command := sendCommand("q", "")
		command.GetSendMessage().Messages = messages
		command.GetSendMessage().IdempotencyKey = &fsmpb.IdempotencyKey{Key: fmt.Sprint(number), RequestHash: []byte("h")}
		sent := fsm.SentMessages(c.propose(1, command).GetSend(), len(messages))
		for i, m := range sent {
			if i == len(messages)-1 {
				return m.Number, m.Error
			}
		}
		return 0, nil
	}
	for way, send := range map[string]func(c *virtualCluster, number int) (uint64, *fsmpb.Error){
		"single": func(c *virtualCluster, number int) (uint64, *fsmpb.Error) {
			return request(c, number, largeOperation(number).Send)
		},
		"merged": func(c *virtualCluster, number int) (uint64, *fsmpb.Error) {
			c.mergeAllSends(1)
			return request(c, number, largeOperation(number).Send)
		},
		"batch": func(c *virtualCluster, number int) (uint64, *fsmpb.Error) {
			var messages []*fsmpb.NewMessage
			for body := range slices.Chunk([]byte(largeBody[:10*limits.MaxBatchEntries]), 10) {
				messages = append(messages, sendCommand("q", string(body)).GetSendMessage().Messages[0])
			}
			return request(c, number, messages...)
		},
		"stream": func(c *virtualCluster, number int) (uint64, *fsmpb.Error) {
			r := <-c.merge(1, "client", largeOperation(number), testDeadline)
			if r.err != nil {
				c.t.Fatal(r.err)
			}
			return r.results[0].Message, r.results[0].Error
		},
	} {
		virtual(t, "wal", 3, measured, func(c *virtualCluster) {
			t := c.t
			c.createQueue(0, "q")
			c.lead(0)
			stored, _ := send(c, 1)
			c.setFull(true)
			written := func(number int) float64 {
				before := c.nodes[0].must(t, "wal_appended_bytes_total")
				if _, err := send(c, number); err.GetCode() != errcode.QueueFull || err.Quota != "q" {
					t.Fatalf("%s: a send gets %v", way, err)
				}
				synctest.Wait()
				return c.nodes[0].must(t, "wal_appended_bytes_total") - before
			}
			if first, second := written(2), written(3); first < 5_000 || second > 200 {
				t.Errorf("%s: the first rejection writes %v bytes, and the second %v", way, first, second)
			}
			if again, err := send(c, 1); again != stored || err != nil {
				t.Errorf("%s: the retry of message %d gets %d, %v", way, stored, again, err)
			}
			c.setFull(false)
			if next, err := send(c, 4); next <= stored || err != nil {
				t.Errorf("%s: with room, a send gets %d, %v", way, next, err)
			}
		})
	}
}
