//go:build system

package console

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"

	"github.com/coder/websocket"
	"github.com/coder/websocket/wsjson"
)

// subscribe connects a worker to a node. It finishes no job, and stays until the journey ends.
func (b *browser) subscribe(node int, queue, name string, slots int) *websocket.Conn {
	b.Helper()
	ws, _, err := websocket.Dial(b.Context(), b.cluster.Nodes[node].URL()+"/v1/stream?session="+rand.Text(), &websocket.DialOptions{
		Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + b.cluster.Token()}},
	})
	b.must(err)
	b.Cleanup(func() { _ = ws.CloseNow() })
	b.must(wsjson.Write(b.Context(), ws, object{"Subscribe": []object{
		{"Number": 1, "QueueName": queue, "Worker": name, "Slots": slots, "VisibilityTimeout": 3_600},
	}}))
	go holdJobs(b.Context(), ws, queue)
	return ws
}

// holdJobs names the delivered jobs in a heartbeat each second, as a worker does. Otherwise their slots would count as free.
func holdJobs(ctx context.Context, ws *websocket.Conn, queue string) {
	delivered := make(chan string, 100)
	go func() {
		for {
			var frame struct {
				Messages []struct{ ReceiptHandle string }
			}
			if wsjson.Read(ctx, ws, &frame) != nil {
				return
			}
			for _, m := range frame.Messages {
				delivered <- m.ReceiptHandle
			}
		}
	}()
	var handles []string
	for number := 2; ; number++ {
		time.Sleep(time.Second)
		for len(delivered) > 0 {
			handles = append(handles, <-delivered)
		}
		beat := object{"Number": number}
		if len(handles) > 0 {
			beat["QueueName"], beat["ReceiptHandles"] = queue, handles
		}
		if wsjson.Write(ctx, ws, object{"Heartbeat": []object{beat}}) != nil {
			return
		}
	}
}

func workerProcesses(b *browser) {
	b.queue("labels", 2)
	b.queue("letters", 0)
	ws := b.subscribe(0, "labels", "shop-1/17", 4)
	b.must(wsjson.Write(b.Context(), ws, object{"Subscribe": []object{
		{"Number": 1_000, "QueueName": "letters", "Worker": "shop-1/17", "Slots": 2, "VisibilityTimeout": 3_600},
	}}))
	b.open("")
	b.sees("1 worker")
	b.press("g", "w")
	b.sees("1 worker. 2 of 6 slots in use.", "shop-1/17 at n0 for", "labels 2 jobs letters idle")
	b.click("2 jobs")
	b.sees("worker shop-1/17", "2 of 2")
}

func connectedWorkers(b *browser) {
	b.queue("invoices", 4)
	b.lease("invoices", 1, "cron-3")
	b.open("/queue/workers?name=invoices")
	b.sees("No worker is connected. 1 worker without a stream holds 1 message.", "cron-3 no stream")
	b.subscribe(0, "invoices", "billing-1/4711", 4)
	b.sees("billing-1/4711 at n0 for", "3 of 4 3")
	idle := b.subscribe(2, "invoices", "billing-2/815", 8)
	b.sees("2 workers are connected, with 3 of 12 slots in use.", "billing-2/815 at n2 for", "0 of 8 0")
	b.must(idle.CloseNow())
	b.sees("1 worker is connected, with 3 of 4 slots in use.")
	b.must(b.api.DeleteQueue(b.Context(), "invoices"))
	b.open("/queue?name=orders")
}
