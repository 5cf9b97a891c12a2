package bench

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/fastqueue/fastqueue/systemtest/torture/nodes"
)

// The outcomes of a request that have no error code.
const (
	accepted     = "accepted"
	disconnected = "disconnected"
)

// floodRequest is a request with an encoded body.
type floodRequest struct {
	route    string // method and path
	body     []byte
	numbered bool // the body has a %d for the number of the request
	isSend   bool // each request gets a new idempotency key, as in the libraries
}

// flood repeats a request without a pause, also after a rejection. All callers write the same bytes
// directly to their sockets, which leaves the CPUs to the nodes.
type flood struct {
	request floodRequest
	apiKey  string
	started atomic.Int64

	mu       sync.Mutex
	outcomes map[string]int
}

// start spreads the callers over the nodes. They run until stop is called.
func (f *flood) start(ctx context.Context, targets []*nodes.Node, callers int) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	f.outcomes = map[string]int{}
	var running sync.WaitGroup
	for i := range callers {
		running.Go(func() {
			for ctx.Err() == nil {
				if err := f.call(ctx, targets[i%len(targets)].HTTP); err != nil {
					f.count(disconnected)
					nodes.Pause(ctx, probePause)
				}
			}
		})
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// call repeats the request on one connection until the connection ends.
func (f *flood) call(ctx context.Context, address string) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	reader := bufio.NewReader(conn)
	var body bytes.Buffer
	for {
		if _, err := f.next(address).WriteTo(conn); err != nil {
			return err
		}
		response, err := http.ReadResponse(reader, nil)
		if err != nil {
			return err
		}
		body.Reset()
		if _, err := body.ReadFrom(response.Body); err != nil {
			return err
		}
		f.count(outcomeOf(response, body.Bytes()))
		if response.Close {
			return nil
		}
	}
}

func (f *flood) next(address string) *net.Buffers {
	number, body := f.started.Add(1), f.request.body
	if f.request.numbered {
		body = fmt.Appendf(nil, string(body), number)
	}
	head := fmt.Appendf(nil, "%s HTTP/1.1\r\nHost: %s\r\n", f.request.route, address)
	if f.request.isSend {
		head = fmt.Appendf(head, "Idempotency-Key: flood-%d\r\n", number)
	}
	head = fmt.Appendf(head, "Authorization: Bearer %s\r\nContent-Length: %d\r\n\r\n", f.apiKey, len(body))
	return &net.Buffers{head, body}
}

// outcomeOf returns the error code of a response or of its first failed batch item, or accepted.
func outcomeOf(response *http.Response, body []byte) string {
	field, withoutCode := `"Code":"`, accepted
	if response.StatusCode >= http.StatusMultipleChoices {
		field, withoutCode = `"code":"`, response.Status
	}
	_, rest, found := bytes.Cut(body, []byte(field))
	if !found {
		return withoutCode
	}
	code, _, _ := bytes.Cut(rest, []byte(`"`))
	return string(code)
}

func (f *flood) count(outcome string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.outcomes[outcome]++
}

// takeOutcomes returns the counts since its last call.
func (f *flood) takeOutcomes() map[string]int {
	f.mu.Lock()
	defer f.mu.Unlock()
	defer clear(f.outcomes)
	return maps.Clone(f.outcomes)
}
