// Package traffic sends numbered jobs to a cluster that a test knows only by its URLs, and counts
// the failed requests and the lost jobs.
//
// One sender uses the Go library, which retries. The other makes plain HTTP requests to the first
// URL, each once and on a new connection, so it sees every gap that the library would hide.
package traffic

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// Queue gets the jobs.
const Queue = "traffic"

const (
	sendInterval   = 100 * time.Millisecond
	requestTimeout = 15 * time.Second
	patience       = 2 * time.Minute
)

// Traffic has two senders. Its methods belong to the goroutine of the test.
type Traffic struct {
	t      *testing.T
	config client.Config
	cancel context.CancelFunc
	active sync.WaitGroup // the senders

	mu        sync.Mutex
	confirmed []string // the bodies of the jobs, in the order of their confirmations
	failures  []string
	ran       map[string]bool
}

// Config returns the settings of a client that trusts the authority in a file, and retries through
// an election.
func Config(t testing.TB, caFile, apiKey string, urls ...string) client.Config {
	t.Helper()
	authority, err := os.ReadFile(caFile)
	harness.Must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	return client.Config{URLs: urls, Ordered: true, APIKey: apiKey, TLS: &tls.Config{RootCAs: roots},
		RetryTimeout: time.Minute, Logger: slog.New(slog.DiscardHandler)}
}

// Start creates the queue, and starts the senders. The API key needs the permission "manage".
func Start(t *testing.T, config client.Config) *Traffic {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	tr := &Traffic{t: t, config: config, cancel: cancel, ran: map[string]bool{}}
	t.Cleanup(tr.StopSending)
	library := tr.client()
	_, err := library.CreateQueue(ctx, Queue, client.QueueSettings{MaxLength: 1_000_000})
	harness.Must(t, err)
	tr.active.Go(func() {
		tr.send(ctx, "library", func(body string) error {
			_, err := library.Send(t.Context(), Queue, client.Message{Body: body})
			return err
		})
	})
	tr.active.Go(func() {
		tr.send(ctx, "plain", func(body string) error { return Post(t.Context(), config, Queue, body) })
	})
	return tr
}

func (tr *Traffic) client() *client.Client {
	c, err := client.New(tr.config)
	harness.Must(tr.t, err)
	tr.t.Cleanup(c.Close)
	return c
}

func (tr *Traffic) send(ctx context.Context, sender string, send func(body string) error) {
	for number := 1; ctx.Err() == nil; number++ {
		body := fmt.Sprint(sender, "-", number)
		err := send(body)
		tr.mu.Lock()
		if err == nil {
			tr.confirmed = append(tr.confirmed, body)
		} else {
			tr.failures = append(tr.failures, fmt.Sprintf("%s %s: %v", time.Now().Format(time.TimeOnly), body, err))
		}
		tr.mu.Unlock()
		nodes.Pause(ctx, sendInterval)
	}
}

// Post sends a job to the first URL, with one HTTP request on a new connection.
func Post(ctx context.Context, config client.Config, queue, body string) error {
	fields := fmt.Sprintf(`{"Action": "SendMessage", "MessageBody": %q}`, body)
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, config.URLs[0]+"/v1/queue/"+queue, strings.NewReader(fields))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+config.APIKey)
	transport := &http.Transport{TLSClientConfig: config.TLS, DisableKeepAlives: true}
	response, err := (&http.Client{Transport: transport, Timeout: requestTimeout}).Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, bytes.TrimSpace(text))
	}
	return err
}

// StartWorker runs the jobs until the test ends.
func (tr *Traffic) StartWorker() {
	library := tr.client()
	var worker sync.WaitGroup
	tr.t.Cleanup(worker.Wait)
	worker.Go(func() {
		options := client.WorkerOptions{Concurrency: 8, DrainTime: time.Second}
		err := library.Work(tr.t.Context(), Queue, options, func(_ context.Context, d client.Delivery) error {
			tr.mu.Lock()
			defer tr.mu.Unlock()
			tr.ran[d.Body] = true
			return nil
		})
		if tr.t.Context().Err() == nil {
			tr.t.Errorf("the worker has stopped: %v", err)
		}
	})
}

// Confirmed returns the jobs that the cluster has confirmed so far.
func (tr *Traffic) Confirmed() []string {
	tr.mu.Lock()
	defer tr.mu.Unlock()
	return slices.Clone(tr.confirmed)
}

// AwaitSends waits until a sender, "library" or "plain", has got ten further confirmations.
func (tr *Traffic) AwaitSends(sender string) {
	tr.t.Helper()
	before := len(tr.Confirmed())
	harness.EventuallyWithin(tr.t, patience, "the sender "+sender+" gets confirmations", func() error {
		since := slices.DeleteFunc(tr.Confirmed()[before:], func(body string) bool { return !strings.HasPrefix(body, sender) })
		if len(since) < 10 {
			return fmt.Errorf("it got %d", len(since))
		}
		return nil
	})
}

// During runs an action while both senders get through before and after it, and returns the
// requests that have failed meanwhile.
func (tr *Traffic) During(what string, action func()) (failures []string) {
	tr.t.Helper()
	flows := func() (confirmed int, failed []string) {
		tr.t.Helper()
		tr.AwaitSends("library")
		tr.AwaitSends("plain")
		tr.mu.Lock()
		defer tr.mu.Unlock()
		failed, tr.failures = tr.failures, nil
		return len(tr.confirmed), failed
	}
	before, _ := flows()
	start := time.Now()
	action()
	after, failures := flows()
	tr.t.Logf("%s: %d sends confirmed and %d failed in %.0f s", what, after-before, len(failures), time.Since(start).Seconds())
	return failures
}

// Undisturbed is like During, and fails the test if any request fails.
func (tr *Traffic) Undisturbed(what string, action func()) {
	tr.t.Helper()
	if failures := tr.During(what, action); len(failures) > 0 {
		tr.t.Errorf("%s must fail no request:\n%s", what, strings.Join(failures[:min(10, len(failures))], "\n"))
	}
}

// StopSending lets the senders finish their requests.
func (tr *Traffic) StopSending() {
	tr.cancel()
	tr.active.Wait()
}

// AwaitRuns fails the test unless the worker runs all of these jobs.
func (tr *Traffic) AwaitRuns(jobs []string) {
	tr.t.Helper()
	if len(jobs) == 0 {
		tr.t.Fatal("no job was confirmed")
	}
	harness.EventuallyWithin(tr.t, patience, "every confirmed job runs", func() error {
		tr.mu.Lock()
		defer tr.mu.Unlock()
		if lost := slices.DeleteFunc(slices.Clone(jobs), func(body string) bool { return tr.ran[body] }); len(lost) > 0 {
			return fmt.Errorf("%d of %d are lost, first %s", len(lost), len(jobs), lost[0])
		}
		return nil
	})
	tr.t.Logf("all %d confirmed jobs have run", len(jobs))
}

// Finish stops the senders, and fails the test if a confirmed job is lost.
func (tr *Traffic) Finish() {
	tr.t.Helper()
	tr.StopSending()
	tr.AwaitRuns(tr.Confirmed())
}
