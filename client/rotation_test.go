//go:build long

package client_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// rotation is a client whose key file changes while its responses are lost.
type rotation struct {
	*proxied
	api        *client.Client
	name, file string // of its queue and its key
	first      admin.APIKey

	mu   sync.Mutex
	lost chan struct{} // responses to requests are lost when it closes; nil: they arrive
}

func newRotation(t *testing.T, c *proxied, protocol client.Protocol) *rotation {
	r := &rotation{proxied: c, name: strings.ReplaceAll(t.Name(), "/", "."), file: filepath.Join(t.TempDir(), "key")}
	checked(c.admin.CreateQueue(t.Context(), r.name, client.QueueSettings{KeepFinished: 600}))
	r.first = r.newKey()
	r.api = checked(client.New(client.Config{URLs: []string{c.url}, APIKeyFile: r.file, Protocol: protocol, Transport: r, RetryTimeout: time.Minute}))
	t.Cleanup(r.api.Close)
	return r
}

func (r *rotation) RoundTrip(request *http.Request) (*http.Response, error) {
	r.mu.Lock()
	lost := r.lost
	r.mu.Unlock()
	response, err := http.DefaultTransport.RoundTrip(request)
	if err != nil || lost == nil {
		return response, err
	}
	response.Body.Close()
	<-lost
	return nil, io.ErrUnexpectedEOF
}

func (r *rotation) use(credential string) { check(os.WriteFile(r.file, []byte(credential), 0o600)) }

func (r *rotation) newKey() admin.APIKey {
	key := checked(admin.New(r.admin).CreateAPIKey(r.t.Context(), "rotated", []string{"manage *"}, 0))
	r.use(key.Key)
	return key
}

func (r *rotation) revoke() {
	r.newKey()
	check(admin.New(r.admin).DeleteAPIKey(r.t.Context(), r.first.ID))
}

func (r *rotation) send() error {
	_, err := r.api.Send(r.t.Context(), r.name, client.Message{Body: "x"})
	return err
}

// during makes a write lose its responses. It calls change as soon as the queue has a number of messages.
func (r *rotation) during(write func() error, messages int64, change func()) error {
	r.mu.Lock()
	r.lost = make(chan struct{})
	r.mu.Unlock()
	r.swallow.Store(true)
	result := make(chan error)
	go func() { result <- write() }()
	until(r.t, "the write", func() bool { return r.queue(r.name).MessageCount >= messages })
	change()
	r.mu.Lock()
	close(r.lost)
	r.lost = nil
	r.mu.Unlock()
	r.swallow.Store(false)
	r.cut()
	return <-result
}

func (r *rotation) has(t *testing.T, messages int64) {
	t.Helper()
	if stored := r.queue(r.name).MessageCount; stored != messages {
		t.Errorf("%d messages, want %d", stored, messages)
	}
}

func isUnknown(err error, code string) bool {
	e, ok := errors.AsType[*client.Error](err)
	return ok && e.Code == code && e.Outcome == client.Unknown
}

func TestRotation(t *testing.T) {
	c := newProxied(t)
	for name, test := range map[string]func(*testing.T, *rotation){
		"valid-key": sendsWithValidKey, "same-user": sendWithNewLogin,
		"not-applied": sendAfterRevocation, "follow-up": deleteWithRevokedKey, "worker": workWithRevokedKey,
	} {
		t.Run(name+"-http", func(t *testing.T) { test(t, newRotation(t, c, client.OnlyHTTP)) })
		t.Run(name+"-stream", func(t *testing.T) { test(t, newRotation(t, c, client.OnlyStream)) })
	}
}

func sendsWithValidKey(t *testing.T, r *rotation) {
	check(r.send())
	concurrently := func() error {
		var senders sync.WaitGroup
		failed := make([]error, 20)
		for i := range failed {
			senders.Go(func() { failed[i] = r.send() })
		}
		senders.Wait()
		return errors.Join(failed...)
	}
	if err := r.during(concurrently, 11, func() { r.newKey() }); err != nil {
		t.Error(err)
	}
	r.has(t, 21)
}

func sendWithNewLogin(t *testing.T, r *rotation) {
	login := checked(client.New(client.Config{URLs: []string{r.url}, Username: exampleAdmin, Password: examplePassword}))
	defer login.Close()
	r.use(checked(login.Token(t.Context())))
	check(r.send())
	err := r.during(r.send, 2, func() {
		r.use(checked(r.admin.Token(t.Context())))
		check(login.Logout(t.Context()))
	})
	if r.has(t, 2); err != nil {
		t.Error(err)
	}
}

func sendAfterRevocation(t *testing.T, r *rotation) {
	check(r.send())
	r.revoke()
	if err := r.send(); err != nil {
		t.Error(err)
	}
	r.has(t, 2)
}

func deleteWithRevokedKey(t *testing.T, r *rotation) {
	check(r.send())
	handle := checked(r.api.Receive(t.Context(), r.name, client.ReceiveOptions{}))[0].ReceiptHandle
	next := client.FollowUp{Queue: r.name, Message: client.Message{Body: "next"}}
	err := r.during(func() error { return r.api.Delete(t.Context(), r.name, handle, next, next) }, 2, r.revoke)
	if r.has(t, 2); !isUnknown(err, client.CodeMessageNotFound) {
		t.Errorf("error %v", err)
	}
}

func workWithRevokedKey(t *testing.T, r *rotation) {
	check(r.send())
	step := make(chan struct{})
	o := client.WorkerOptions{VisibilityTimeout: time.Hour, OnError: func(err error) {
		if !strings.HasPrefix(err.Error(), "receive from") {
			t.Error(err)
		}
	}}
	stop := r.work(r.api, r.name, o, func(_ context.Context, d client.Delivery) error {
		if d.Body == "x" {
			<-step
			<-step
			for range 2 {
				d.Send(r.name, client.Message{Body: "next", Delay: time.Hour})
			}
		}
		return nil
	})
	step <- struct{}{}
	check(r.during(func() error { close(step); return nil }, 2, r.revoke))
	r.fill(r.name, 1)
	until(t, "a job with the new key", func() bool { return r.queue(r.name).Finished == 2 })
	check(stop())
	r.has(t, 2)
}
