//go:build system

package deploy

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/systemtest/fixture"
	"github.com/fastqueue/fastqueue/systemtest/harness"
	"github.com/fastqueue/fastqueue/systemtest/release"
)

const proxiedClients = 4

// TestSystemProxyCarriesAnUpgrade follows the same clients and running jobs through an upgrade from the latest release,
// through a second rolling restart, and through the death of the leader. Both sides of HAProxy use HTTPS.
func TestSystemProxyCarriesAnUpgrade(t *testing.T) {
	t.Parallel()
	certificate, withKey := fixture.Certificate(t)
	c := harness.StartClusterOf(t, release.Program(t, release.Latest), 3, "--metrics-open", "--tls-cert", certificate, "--tls-key", withKey)
	today, secure := harness.Program(t), fixture.FreeAddress(t)
	p := harness.StartProxy(t, [3]string{c.Members[0].HTTP, c.Members[1].HTTP, c.Members[2].HTTP},
		"# With TLS: bind :9443 ssl crt /etc/haproxy/fastqueue.pem", "bind "+secure+" ssl crt "+withKey,
		"default-server check", "default-server ssl verify required ca-file "+certificate+" check")
	p.WaitReady()
	s := startShop(c, client.Config{URLs: []string{"https://" + secure}, Token: c.Token(), TLS: trusting(t, certificate), RetryTimeout: harness.Patience})
	s.goOn()

	restart := func(some ...*harness.Node) {
		for _, n := range some {
			n.MustTerminate()
			if code := n.Wait(); code != 0 {
				t.Fatalf("%s ended with code %d", n.Name, code)
			}
			s.goOn()
			n.MustStart()
			n.MustWaitReady()
			s.goOn()
		}
	}
	onStreams := func() {
		harness.Eventually(t, "all clients use streams", func() error {
			if streams, subscriptions := sumOfMetric(c, "fastqueue_streams"), sumOfMetric(c, "fastqueue_subscriptions"); streams != proxiedClients || subscriptions != 2*proxiedClients {
				return fmt.Errorf("%d streams and %d subscriptions", streams, subscriptions)
			}
			return nil
		})
		before := sumOfMetric(c, "fastqueue_stream_operations_total")
		if s.goOn(); sumOfMetric(c, "fastqueue_stream_operations_total") < before+shopStep {
			t.Error("the sends do not use the streams")
		}
	}
	for _, n := range c.Members {
		n.Binary, n.Flags = today, append(slices.Clone(n.Flags), "--level-delay=1s")
	}
	onStreams()
	restart(c.Members...)
	onStreams()
	restart(c.Members...)
	onStreams()
	c.MustWaitLeader().MustKill()
	s.goOn()
	onStreams()
	time.Sleep(shopLease) // a lease that is no longer renewed expires
	s.finish()
}

// TestSystemProxySpreadsAndLimitsStreams opens streams without the retries of the Go client.
func TestSystemProxySpreadsAndLimitsStreams(t *testing.T) {
	t.Parallel()
	c := harness.StartCluster(t, 3, "--metrics-open")
	// With rare checks, HAProxy does not notice that a node stops.
	p := harness.StartProxy(t, [3]string{c.Members[0].HTTP, c.Members[1].HTTP, c.Members[2].HTTP}, "be_conn gt 45000", "be_conn gt 10", "inter 1s", "inter 1h")
	p.WaitReady()
	open := func() (*websocket.Conn, int) {
		ws, response, err := websocket.Dial(t.Context(), p.URL()+"/v1/stream?session="+rand.Text(), &websocket.DialOptions{
			Subprotocols: []string{"fastqueue.v1"}, HTTPHeader: http.Header{"Authorization": {"Bearer " + c.Token()}},
		})
		if response == nil {
			t.Fatal(err)
		}
		if err == nil {
			t.Cleanup(func() { _ = ws.CloseNow() })
			_, _, err = ws.Read(t.Context())
			must(t, err)
		}
		return ws, response.StatusCode
	}
	mustOpen := func(streams int) {
		t.Helper()
		for range streams {
			if _, status := open(); status != http.StatusSwitchingProtocols {
				t.Fatalf("a stream got status %d", status)
			}
		}
	}
	mustOpen(6)
	for _, n := range c.Members {
		if streams := n.Metric("fastqueue_streams"); streams != 2 {
			t.Errorf("%s has %d of 6 streams", n.Name, streams)
		}
	}
	stopping := c.OtherMembers(c.MustWaitLeader())[0]
	stopping.MustTerminate()
	stopping.MustWaitUnready()
	mustOpen(4)
	if _, status := open(); status != http.StatusServiceUnavailable {
		t.Errorf("a stream over the limit got status %d, want 503", status)
	}
	if status, _, err := p.Get("/livez"); status != http.StatusOK {
		t.Errorf("a request got status %d, %v, while streams are at their limit", status, err)
	}
}

// trusting returns a configuration that trusts the certificate in a file.
func trusting(t *testing.T, certificate string) *tls.Config {
	text, err := os.ReadFile(certificate)
	must(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	return &tls.Config{RootCAs: roots}
}

// sumOfMetric adds up a metric of the running nodes.
func sumOfMetric(c *harness.Cluster, name string) (sum int) {
	c.T.Helper()
	for _, n := range c.Members {
		if n.Running() {
			sum += n.Metric(name)
		}
	}
	return sum
}

const (
	shopLease = 15 * time.Second
	shopStep  = 100 // sends and short jobs
)

// shop is a program that sends short jobs all the time, and runs them. Its long jobs run until finish.
type shop struct {
	t       *testing.T
	admin   *client.Client
	clients []*client.Client

	sending, working         sync.WaitGroup
	stopSending, stopWorking func()
	release                  chan struct{} // ends the long jobs

	mu   sync.Mutex
	sent map[string]string   // ID by body
	runs map[string][]string // IDs by body
}

func startShop(c *harness.Cluster, config client.Config) *shop {
	t := c.T
	s := &shop{t: t, admin: c.Client(0), release: make(chan struct{}), sent: map[string]string{}, runs: map[string][]string{}}
	sending, stopSending := context.WithCancel(context.Background())
	working, stopWorking := context.WithCancel(context.Background())
	s.stopSending = func() { stopSending(); s.sending.Wait() }
	s.stopWorking = func() { stopWorking(); s.working.Wait() }
	t.Cleanup(s.stopWorking)
	t.Cleanup(s.stopSending)
	c.MustCreateQueue("short", shopLease)
	c.MustCreateQueue("long", shopLease)
	for i := range proxiedClients {
		api := c.MustNewClient(config)
		s.clients = append(s.clients, api)
		for k := range 2 {
			s.sending.Go(func() {
				for n := 0; sending.Err() == nil; n++ {
					s.send(api, "short", fmt.Sprint("short ", i, k, n))
					time.Sleep(50 * time.Millisecond)
				}
			})
		}
		for _, queue := range []string{"short", "long"} {
			o := client.WorkerOptions{Concurrency: 32, VisibilityTimeout: shopLease, DrainTime: time.Second, OnError: func(err error) { t.Log(err) }}
			s.working.Go(func() {
				if err := api.Work(working, queue, o, s.run); err != nil || working.Err() == nil {
					t.Errorf("a worker has ended: %v", err)
				}
			})
		}
	}
	return s
}

func (s *shop) send(api *client.Client, queue, body string) {
	sent, err := api.Send(context.Background(), queue, client.Message{Body: body})
	if err != nil {
		s.t.Errorf("send %q: %v", body, err)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent[body] = sent.MessageID
}

func (s *shop) run(ctx context.Context, d client.Delivery) error {
	s.mu.Lock()
	s.runs[d.Body] = append(s.runs[d.Body], d.MessageID)
	s.mu.Unlock()
	if strings.HasPrefix(d.Body, "long") {
		select {
		case <-s.release:
		case <-ctx.Done():
			s.t.Errorf("the job %q was ended: %v", d.Body, context.Cause(ctx))
		}
	}
	return nil
}

// goOn starts another long job, and waits for more sends and short jobs.
func (s *shop) goOn() {
	s.t.Helper()
	s.mu.Lock()
	sent, runs := len(s.sent), len(s.runs)
	s.mu.Unlock()
	long := fmt.Sprint("long ", sent)
	s.send(s.clients[sent%len(s.clients)], "long", long)
	harness.Eventually(s.t, "the shop goes on", func() error {
		s.mu.Lock()
		defer s.mu.Unlock()
		if len(s.sent) < sent+shopStep || len(s.runs) < runs+shopStep || s.runs[long] == nil {
			return fmt.Errorf("%d more sends, %d more jobs, %d runs of the long job", len(s.sent)-sent, len(s.runs)-runs, len(s.runs[long]))
		}
		return nil
	})
}

// finish empties the queues, and checks that each message was stored once and has run once.
func (s *shop) finish() {
	s.t.Helper()
	s.stopSending()
	close(s.release)
	harness.Eventually(s.t, "the queues are empty", func() error {
		queues, err := s.admin.Queues(s.t.Context())
		for _, q := range queues {
			if q.MessageCount > 0 {
				err = errors.Join(err, fmt.Errorf("%s has %d messages", q.Name, q.MessageCount))
			}
		}
		return err
	})
	s.stopWorking()
	for body, id := range s.sent {
		if !slices.Equal(s.runs[body], []string{id}) {
			s.t.Errorf("%q was stored as %s, and has run as %q", body, id, s.runs[body])
		}
	}
	s.t.Logf("%d messages", len(s.sent))
}
