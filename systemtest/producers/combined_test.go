//go:build system

package producers

import (
	"bytes"
	"cmp"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/admin"
)

// A filter gets the body of each send. It can delay the request, and returns the status of its own
// page, or 0 to pass on the node's response. A request with 502 or 404 reaches the node first.
type filter func(r *http.Request, body string) (status int)

// startBehind starts the driver behind a gateway that reads requests, as a firewall does.
func (s *scene) startBehind(decide filter) {
	if s.library.usesStream {
		s.Skip("sends on the stream share no request")
	}
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: s.proxy.node})
	node.ErrorLog = log.New(s.Output(), "", 0)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		status := 0
		if !bytes.Contains(body, []byte(`"MessageBody":"a"`)) {
			status = decide(r, string(body))
		}
		switch status {
		case 0:
			node.ServeHTTP(w, r)
		case http.StatusBadGateway, http.StatusNotFound:
			node.ServeHTTP(httptest.NewRecorder(), r)
			fallthrough
		default:
			http.Error(w, "<html>", status)
		}
	}))
	s.Cleanup(gateway.Close)
	s.driver = startDriver(s.T, s.library, gateway.URL, s.key.Key, cmp.Or(s.retryTimeout, forever))
	s.expect("first send", s.send("send"), success)
}

func (s *scene) sendBody(body string) chan result {
	message := fields{"MessageBody": body}
	if s.hasKeys {
		message["MessageDeduplicationId"] = newName()
	}
	return s.begin(call{Call: "send", Queue: s.queue, Messages: []fields{message}})
}

// isProbe recognizes the send with which a library asks whether its batch is stored.
func isProbe(body string) bool { return strings.Contains(body, `"Set"`) }

func messagesIn(body string) int { return strings.Count(body, `"MessageBody"`) }

const burstSize = 40

// sendBurst sends burstSize messages together, of which the one in the middle has the body "odd".
// The gateway holds single sends until it has seen a batch, so that the sends overlap.
func (s *scene) sendBurst(decide filter) (others []chan result, odd chan result) {
	var singles atomic.Int64
	overlapping := make(chan struct{})
	release := sync.OnceFunc(func() { close(overlapping) })
	s.startBehind(func(r *http.Request, body string) int {
		isBatch := messagesIn(body) > 1
		if isBatch || !s.library.combines && singles.Add(1) == burstSize {
			release()
		}
		select {
		case <-overlapping:
		case <-r.Context().Done():
		}
		return decide(r, body)
	})
	for i := range burstSize {
		if i == burstSize/2 {
			odd = s.sendBody("odd")
		} else {
			others = append(others, s.sendBody("even"))
		}
	}
	return others, odd
}

func (s *scene) storesBurst(sends ...chan result) {
	s.Helper()
	for _, pending := range sends {
		s.expect("send of a burst", pending, success)
	}
	s.hasMessages(1 + burstSize)
}

// The retry timeout never ends, so the sends must go alone before the retries.
func rejectedBatchGoesAlone(status int) func(*scene) {
	return func(s *scene) {
		others, odd := s.sendBurst(func(_ *http.Request, body string) int {
			if messagesIn(body) > 1 {
				return status
			}
			return 0
		})
		s.storesBurst(append(others, odd)...)
	}
}

// The node rejects the probe like every send, so each caller must get the node's error.
func rejectedBatchGetsErrorOfNode(mayUseQueue bool) func(*scene) {
	return func(s *scene) {
		s.retryTimeout = time.Second
		missing := newName()
		rights, want := []string{"send " + s.queue}, "You need the right"
		if mayUseQueue {
			rights, want = append(rights, "send "+missing), "not found"
		}
		var err error
		s.key, err = admin.New(s.admin).CreateAPIKey(s.Context(), newName(), rights, 0)
		must(s.T, err)
		others, odd := s.sendBurst(func(r *http.Request, body string) int {
			r.URL.Path = strings.Replace(r.URL.Path, s.queue, missing, 1)
			if messagesIn(body) > 1 {
				return http.StatusForbidden
			}
			return 0
		})
		for _, pending := range append(others, odd) {
			if got := s.await("send of a burst", pending).Error; !strings.Contains(got, want) {
				s.Fatalf("the error is %q, want %q", got, want)
			}
		}
	}
}

func bannedBatchGoesAlone(s *scene) {
	if s.library.name != "go-http" {
		s.Skip("only Go sends single messages outside a batch")
	}
	s.retryTimeout = time.Second
	others, odd := s.sendBurst(func(_ *http.Request, body string) int {
		if strings.Contains(body, "SendMessageBatch") {
			return http.StatusForbidden
		}
		return 0
	})
	s.storesBurst(append(others, odd)...)
}

// The firewall allows only the fields that it knows, so it also rejects each probe. With 404, the
// node has stored the batch, and only deduplication keys let the sends go alone.
func firstMessageReplacesProbe(batchStatus int) func(*scene) {
	return func(s *scene) {
		s.hasKeys = batchStatus == http.StatusNotFound
		others, odd := s.sendBurst(func(_ *http.Request, body string) int {
			if messagesIn(body) > 1 {
				return batchStatus
			}
			if isProbe(body) {
				return http.StatusForbidden
			}
			return 0
		})
		s.storesBurst(append(others, odd)...)
	}
}

func blockedSendWaitsAlone(s *scene) {
	var isAllowed atomic.Bool
	others, odd := s.sendBurst(func(_ *http.Request, body string) int {
		if strings.Contains(body, `"odd"`) && !isAllowed.Load() {
			return http.StatusForbidden
		}
		return 0
	})
	for _, pending := range others {
		s.expect("send beside a blocked one", pending, success)
	}
	s.hasMessages(burstSize)
	isAllowed.Store(true)
	s.storesBurst(odd)
}

// The node stores each batch, but its response is lost, and the gateway rejects the first repeat.
func storedBatchStaysTogether(s *scene) {
	var attemptsByKey sync.Map
	others, odd := s.sendBurst(func(r *http.Request, body string) int {
		if messagesIn(body) == 1 {
			return 0
		}
		attempts, _ := attemptsByKey.LoadOrStore(r.Header.Get("Idempotency-Key"), new(atomic.Int64))
		statuses := map[int64]int{1: http.StatusBadGateway, 2: http.StatusForbidden}
		return statuses[attempts.(*atomic.Int64).Add(1)]
	})
	s.storesBurst(append(others, odd)...)
}

// The node stores each batch, but the gateway replaces the response. In an outage, it does so three
// times, and also rejects the probes.
func replacedResponseStoresOnce(isOutage bool) func(*scene) {
	return func(s *scene) {
		var attemptsByKey sync.Map
		others, odd := s.sendBurst(func(r *http.Request, body string) int {
			if isProbe(body) && isOutage {
				return http.StatusForbidden
			}
			attempts, _ := attemptsByKey.LoadOrStore(r.Header.Get("Idempotency-Key"), new(atomic.Int64))
			attempt := attempts.(*atomic.Int64).Add(1)
			if messagesIn(body) > 1 && (attempt == 1 || isOutage && attempt <= 3) {
				return http.StatusNotFound
			}
			return 0
		})
		s.storesBurst(append(others, odd)...)
	}
}

// The gateway replaces the response to every batch until the retries end, and maybe to every
// other request with the key of a batch.
func hiddenBatchIsStoredOnce(hidesProbes bool) func(*scene) {
	return func(s *scene) {
		s.retryTimeout = time.Second
		var batchKeys sync.Map
		others, odd := s.sendBurst(func(r *http.Request, body string) int {
			key := r.Header.Get("Idempotency-Key")
			if messagesIn(body) > 1 {
				batchKeys.Store(key, true)
				return http.StatusNotFound
			}
			if _, isOfBatch := batchKeys.Load(key); hidesProbes && isOfBatch {
				return http.StatusNotFound
			}
			return 0
		})
		outcomes := map[client.Outcome]int{}
		for _, pending := range append(others, odd) {
			outcomes[s.await("send of a burst", pending).Outcome]++
		}
		s.hasMessages(1 + burstSize)
		if outcomes[client.NotApplied] > 0 {
			s.Errorf("the outcomes are %v, although all messages are stored", outcomes)
		}
	}
}

// The gateway rejects batches and probes, and replaces the response to the first message.
func hiddenFirstMessageIsInDoubt(s *scene) {
	s.retryTimeout = time.Second
	var batchKeys sync.Map
	others, odd := s.sendBurst(func(r *http.Request, body string) int {
		key := r.Header.Get("Idempotency-Key")
		if messagesIn(body) > 1 || isProbe(body) {
			batchKeys.Store(key, true)
			return http.StatusForbidden
		}
		if _, isOfBatch := batchKeys.Load(key); isOfBatch {
			return http.StatusNotFound
		}
		return 0
	})
	outcomes := map[client.Outcome]int{}
	for _, pending := range append(others, odd) {
		outcomes[s.await("send of a burst", pending).Outcome]++
	}
	if outcomes[client.NotApplied] > 0 || s.library.combines && outcomes[client.Unknown] == 0 {
		s.Errorf("the outcomes are %v, although a hidden message is stored", outcomes)
	}
}

func hiddenBatchWithKeysGoesAlone(s *scene) {
	s.hasKeys = true
	rejectedBatchGoesAlone(http.StatusNotFound)(s)
}

// No request with a frozen send gets a response before the healthy send has ended, not even a repeat.
func sendPassesHangingOnes(s *scene) {
	const frozenSends = 8
	var arrived atomic.Int64
	var keys sync.Map
	thaw := make(chan struct{})
	s.startBehind(func(r *http.Request, body string) int {
		if !strings.Contains(body, `"frozen"`) {
			return 0
		}
		if _, isRepeat := keys.LoadOrStore(r.Header.Get("Idempotency-Key"), true); !isRepeat {
			arrived.Add(int64(messagesIn(body)))
		}
		select {
		case <-thaw:
		case <-r.Context().Done():
		}
		return 0
	})
	var frozen []chan result
	for range frozenSends {
		frozen = append(frozen, s.sendBody("frozen"))
	}
	until(s.T, "all frozen sends hang", func() bool { return arrived.Load() == frozenSends })
	s.expect("healthy send", s.sendBody("healthy"), success)
	close(thaw)
	for _, pending := range frozen {
		s.expect("frozen send", pending, success)
	}
	s.hasMessages(2 + frozenSends)
}
