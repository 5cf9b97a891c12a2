package load

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	versions     = 8                      // sends with one key
	versionPause = 800 * time.Millisecond // maximum time between them, and for which a worker holds a job
)

// replaceJob sends versions of one job, while it runs those of all keys.
func (w *worker) replaceJob(ctx context.Context) {
	var consumers sync.WaitGroup
	defer consumers.Wait()
	sending, stop := context.WithCancel(ctx)
	defer stop()
	for range 2 {
		consumer := w.fork()
		consumers.Go(func() {
			for sending.Err() == nil {
				consumer.runVersion(sending)
			}
		})
	}
	job := fmt.Sprintf("replaced-%d", w.bodies.Add(1))
	for i := 0; i < versions && ctx.Err() == nil; i++ {
		s := w.newSend(replacedQueue, 0)
		s.Job, s.IfExists = job, client.IfExistsUpdate
		switch w.random.IntN(8) {
		case 0: // an update gets no delay, because it takes the time of the older job
			s.IfExists, s.Delay = client.IfExistsReplace, time.Second
		case 1, 2, 3:
			s.IfExists = client.IfExistsReplace
		}
		w.sent(s, w.trySend(ctx, w.api, s, w.how...))
		nodes.Pause(ctx, w.upTo(versionPause))
	}
}

// runVersion holds a job for a while. Then it succeeds, fails, returns the job or lets the lease expire.
func (w *worker) runVersion(ctx context.Context) {
	got := w.receive(ctx, replacedQueue, receiveOptions{max: 1, lease: shortLease, wait: time.Second})
	nodes.Pause(ctx, w.upTo(versionPause))
	for _, d := range got {
		switch w.random.IntN(6) {
		case 0:
		case 1:
			w.returnMessage(ctx, d, client.ReturnOptions{})
		case 2:
			w.returnMessage(ctx, d, client.ReturnOptions{Error: "torture: failure", Delay: new(time.Duration(0))})
		default:
			w.delete(ctx, d)
		}
	}
}
