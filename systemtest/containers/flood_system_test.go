//go:build system

package containers

import (
	"context"
	"crypto/rand"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"log/slog"
	mathrand "math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
)

const (
	floodCallers = 256
	bodyBytes    = 1_000_000
	labelBytes   = 26 // of rand.Text
	floodQueue   = "large"
)

// flood sends and receives large jobs. Each of its callers has its own connection.
type flood struct {
	t        *testing.T
	urls     []string
	token    string
	filler   string // follows the label of each job, and hardly shrinks
	jobs     *ledger
	rejected atomic.Int64 // responses with status 503
}

// protocol is one way to send and receive.
type protocol interface {
	send(ctx context.Context, label string) error
	// consume passes bodies to handle, and deletes their jobs. It can return at any time.
	consume(ctx context.Context, handle func(body string)) error
	close()
}

func newFlood(t *testing.T, nodes []container) *flood {
	t.Helper()
	admin := newAdmin(t, nodes[0].url)
	_, err := admin.CreateQueue(t.Context(), floodQueue, client.QueueSettings{})
	must(t, err)
	f := &flood{t: t, jobs: newLedger()}
	f.token, err = admin.Token(t.Context())
	must(t, err)
	for _, node := range nodes {
		f.urls = append(f.urls, node.url)
	}
	var filler strings.Builder
	for filler.Len() < bodyBytes {
		filler.WriteString(rand.Text())
	}
	f.filler = filler.String()[:bodyBytes-labelBytes]
	return f
}

// run fills the queue, and then empties it while further jobs arrive.
func (f *flood) run(ctx context.Context, connect func(url string) protocol) {
	f.eachCaller(connect, func(p protocol) { f.sendOne(ctx, p) })
	consuming, stop := context.WithCancel(ctx)
	var consumers sync.WaitGroup
	consumers.Go(func() {
		f.eachCaller(connect, func(p protocol) {
			for consuming.Err() == nil {
				f.backOff(consuming, p.consume(consuming, f.check), 2)
			}
		})
	})
	f.eachCaller(connect, func(p protocol) { f.sendOne(ctx, p) })
	for len(f.jobs.missing()) > 0 && ctx.Err() == nil {
		time.Sleep(100 * time.Millisecond)
	}
	stop()
	consumers.Wait()
}

func (f *flood) eachCaller(connect func(url string) protocol, act func(protocol)) {
	var callers sync.WaitGroup
	for i := range floodCallers {
		p := connect(f.urls[i%len(f.urls)])
		callers.Go(func() {
			defer p.close()
			act(p)
		})
	}
	callers.Wait()
}

func (f *flood) sendOne(ctx context.Context, p protocol) {
	for label, attempt := rand.Text(), 1; ctx.Err() == nil; attempt++ {
		err := p.send(ctx, label)
		if err == nil {
			f.jobs.confirm(label)
			return
		}
		f.backOff(ctx, err, attempt)
	}
}

func (f *flood) check(body string) {
	if len(body) != bodyBytes || body[labelBytes:] != f.filler {
		f.t.Errorf("a job has arrived with another body, of %d bytes", len(body))
		return
	}
	f.jobs.arrive(strings.Clone(body[:labelBytes]))
}

// backOff waits for up to 3, 5 and then 9 seconds after an error. Overload is no reason for a status other than 503.
func (f *flood) backOff(ctx context.Context, err error, attempt int) {
	if err == nil || ctx.Err() != nil {
		return
	}
	if e, ok := errors.AsType[*client.Error](err); ok && e.Status == http.StatusServiceUnavailable {
		f.rejected.Add(1)
	} else if ok && e.Status != 0 {
		f.t.Errorf("a caller got status %d: %v", e.Status, err)
	}
	time.Sleep(time.Second + mathrand.N(time.Second<<min(attempt, 3)))
}

// overHTTP makes a request for each call, and never retries by itself.
type overHTTP struct {
	*flood
	url       string
	transport *http.Transport
}

func (f *flood) overHTTP(url string) protocol { return overHTTP{f, url, &http.Transport{}} }

func (h overHTTP) close() { h.transport.CloseIdleConnections() }

func (h overHTTP) send(ctx context.Context, label string) error {
	return h.post(ctx, &struct{}{}, `{"Action":"SendMessage","MessageBody":"`, label, h.filler, `"}`)
}

func (h overHTTP) consume(ctx context.Context, handle func(string)) error {
	var received struct {
		Messages []struct{ Body, ReceiptHandle string }
	}
	err := h.post(ctx, &received, `{"Action":"ReceiveMessage","WaitTimeSeconds":5}`)
	for _, m := range received.Messages {
		handle(m.Body)
		err = h.post(ctx, &struct{}{}, `{"Action":"DeleteMessage","ReceiptHandle":"`, m.ReceiptHandle, `"}`)
	}
	return err
}

func (h overHTTP) post(ctx context.Context, result any, parts ...string) error {
	var readers []io.Reader
	var length int64
	for _, part := range parts {
		readers, length = append(readers, strings.NewReader(part)), length+int64(len(part))
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, h.url+"/v1/queue/"+floodQueue, io.MultiReader(readers...))
	if err != nil {
		return err
	}
	request.ContentLength = length
	request.Header = http.Header{"Authorization": {"Bearer " + h.token}, "Content-Type": {"application/json"}}
	response, err := h.transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		detail, err := io.ReadAll(response.Body)
		return errors.Join(fmt.Errorf("%s: %w", detail, &client.Error{Status: response.StatusCode}), err)
	}
	return json.UnmarshalRead(response.Body, result)
}

// overStream is the Go client with its worker.
type overStream struct {
	*flood
	api *client.Client
}

func (f *flood) overStream(url string) protocol {
	api, err := client.New(client.Config{URLs: []string{url}, Token: f.token, Protocol: client.OnlyStream, Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		panic(err) // the configuration is constant
	}
	return overStream{f, api}
}

func (s overStream) close() { s.api.Close() }

func (s overStream) send(ctx context.Context, label string) error {
	_, err := s.api.Send(ctx, floodQueue, client.Message{Body: label + s.filler})
	return err
}

func (s overStream) consume(ctx context.Context, handle func(string)) error {
	return s.api.Work(ctx, floodQueue, client.WorkerOptions{}, func(_ context.Context, d client.Delivery) error {
		handle(d.Body)
		return nil
	})
}
