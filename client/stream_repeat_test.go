package client

import (
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"
)

// With one address, each call pauses for a random time. With two, all repeat their sends at once.
func TestSendsAreRepeatedInTheirOrder(t *testing.T) {
	const sends, lastStream = 50, 3
	for _, addresses := range []int{1, 2} {
		var mu sync.Mutex
		numbers := map[int64][]int64{} // by stream
		n := newStreamNode(t, func(stream int64, ws *websocket.Conn, f sendFrame) {
			mu.Lock()
			defer mu.Unlock()
			for _, s := range f.SendMessage {
				numbers[stream] = append(numbers[stream], s.Number)
			}
			if stream == lastStream {
				confirmSends(stream, ws, f)
			} else if len(numbers[stream]) == sends {
				_ = ws.CloseNow()
			}
		})
		c := streamClient(t, Config{URLs: []string{n.url, n.url + "/"}[:addresses], RetryTimeout: time.Minute})
		var calls sync.WaitGroup
		for range sends {
			calls.Go(func() {
				if _, err := c.Send(t.Context(), "orders", Message{Body: "x", Group: "g"}); err != nil {
					t.Error(err)
				}
			})
		}
		calls.Wait()
		mu.Lock()
		for stream := int64(1); stream <= lastStream; stream++ {
			if got := numbers[stream]; len(got) != sends || !slices.IsSorted(got) {
				t.Errorf("%d addresses: stream %d got the sends %v", addresses, stream, got)
			}
		}
		mu.Unlock()
	}
}

func TestSendThatGivesUpBlocksNoOther(t *testing.T) {
	n := newStreamNode(t, func(stream int64, ws *websocket.Conn, f sendFrame) {
		if stream == 1 {
			_ = ws.CloseNow()
		}
		confirmSends(stream, ws, f)
	})
	c := streamClient(t, Config{URLs: []string{n.url}})
	if _, err := c.Send(t.Context(), "orders", Message{Body: "x"}); err == nil || OutcomeOf(err) != Unknown {
		t.Fatalf("the first send: %v", err)
	}
	if _, err := c.Send(t.Context(), "orders", Message{Body: "y"}); err != nil {
		t.Error(err)
	}
}
