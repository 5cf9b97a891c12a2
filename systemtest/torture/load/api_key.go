package load

import (
	"context"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
	"github.com/fastqueue/fastqueue/systemtest/torture/history"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

const (
	longestKeyLife = 2 * time.Second
	longestKeyRest = 50 * time.Millisecond // between the requests with a key
)

// revokeKey creates an API key, uses it through all nodes at the same time, and revokes it in the
// middle.
func (w *worker) revokeKey(ctx context.Context) {
	var created admin.APIKey
	_, err := w.request(ctx, func(ctx context.Context) (err error) {
		created, err = admin.New(w.allNodes).CreateAPIKey(ctx, "torture", []string{"send " + mainQueue, "receive " + mainQueue}, 0)
		return err
	})
	if outcome, _ := w.outcomeOf("create API key", err, nil); outcome != history.OK {
		return
	}
	w.mu.Lock()
	w.apiKeys = append(w.apiKeys, created.Key)
	w.mu.Unlock()
	key, revoked := &history.Key{}, make(chan struct{})
	var users sync.WaitGroup
	for _, n := range w.nodes {
		protocol := client.OnlyHTTP
		if w.o.Streams && w.random.IntN(2) == 0 {
			protocol = client.OnlyStream
		}
		api, err := client.New(client.Config{URLs: []string{n.URL()}, APIKey: created.Key, Transport: w.base, Protocol: protocol})
		if err != nil {
			w.history.AddFinding(history.Unexpected, "use API key: "+err.Error())
			continue
		}
		user := &worker{Load: w.Load, number: w.number, api: api, key: key, random: rand.New(rand.NewPCG(w.random.Uint64(), 0))}
		users.Go(func() {
			defer api.Close()
			user.useKey(ctx, revoked)
		})
	}
	remove := func(ctx context.Context) error {
		err := admin.New(w.allNodes).DeleteAPIKey(ctx, created.ID)
		return ignoreIf(hasCode(err, client.CodeAPIKeyNotFound), err) // an earlier attempt succeeded
	}
	revoke := remove
	if w.random.IntN(2) == 0 {
		revoke = func(ctx context.Context) error {
			_, err := admin.New(w.allNodes).UpdateAPIKey(ctx, created.ID, admin.APIKeyUpdate{Can: []string{"look " + mainQueue}})
			return err
		}
	}
	nodes.Pause(ctx, w.upTo(longestKeyLife))
	key.Revoked = w.untilDone(ctx, "revoke API key", revoke)
	close(revoked)
	users.Wait()
	w.untilDone(ctx, "delete API key", remove)
}

// untilDone repeats a request until it succeeds. The returned span ends with the success, or has no
// end if the load stopped before.
func (w *worker) untilDone(ctx context.Context, what string, do func(context.Context) error) (whole history.Span) {
	for {
		span, err := w.request(ctx, do)
		if whole.Start.IsZero() {
			whole.Start = span.Start
		}
		if outcome, _ := w.outcomeOf(what, err, nil); outcome == history.OK {
			whole.End = span.End
			return whole
		}
		if ctx.Err() != nil {
			return whole
		}
	}
}

// useKey sends, receives and deletes messages until the key is revoked, and then tries it once more.
func (w *worker) useKey(ctx context.Context, revoked <-chan struct{}) {
	var got []*history.Delivery
	for last := false; !last; {
		select {
		case <-revoked:
			last = true
		case <-time.After(w.upTo(longestKeyRest)):
		}
		w.send(ctx, mainQueue, 0)
		for _, d := range got {
			w.delete(ctx, d)
		}
		got = w.receive(ctx, mainQueue, receiveOptions{max: smallBatch, lease: Lease})
	}
}
