package httpd

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/fsm"
)

// peer is the client's end of a stream. It reads only when a test waits for something.
type peer struct {
	t       *testing.T
	ws      *websocket.Conn
	queue   string
	time    int64
	results map[int]peerResult
	jobs    []peerJob
	last    []byte // frame
	beats   int
	isRaw   bool // it has asked for binary frames
}

type peerResult struct {
	Number    int
	MessageID string `json:"MessageId"`
	Lost      []int
	Interrupt []int
	State     string
	Sent      []any
	Messages  []any
	Warnings  []struct{ Code string }
	Error     struct {
		Status                int
		Code, Outcome, Detail string
	}
}

type peerJob struct {
	ReceiptHandle    string
	Confirm, Alone   bool
	Failures         []struct{ Error string }
	SystemAttributes map[string]string
}

// dial opens a stream as the admin.
func (r *rig) dial() *peer { return r.dialAs(r.token, rand.Text()) }

func (r *rig) dialAs(credential, session string) *peer {
	r.t.Helper()
	return r.dialWith("http", session, &websocket.DialOptions{HTTPHeader: http.Header{"Authorization": {"Bearer " + credential}}})
}

func (r *rig) dialWith(scheme, session string, options *websocket.DialOptions) *peer {
	r.t.Helper()
	options.Subprotocols = []string{"fastqueue.v1"}
	ws, _, err := websocket.Dial(r.t.Context(), fmt.Sprintf("%s://%s/v1/stream?session=%s", scheme, r.server.Addr(), session), options)
	noError(r.t, err)
	r.t.Cleanup(func() { _ = ws.CloseNow() })
	ws.SetReadLimit(-1)
	p := &peer{t: r.t, ws: ws, queue: r.queue, results: map[int]peerResult{}}
	features := ""
	if p.isRaw = strings.Contains(options.HTTPHeader.Get("FastQueue-Features"), "raw-bodies"); p.isRaw {
		features = `,"RawBodies":true`
	}
	if noError(r.t, p.read()); string(p.last) != fmt.Sprintf(`{"Time":%d,"MaxLevel":%d%s}`, p.time, fsm.MaxLevel, features) {
		r.t.Errorf("the first frame is %s", p.last)
	}
	return p
}

// write writes a frame, with the field Time in place of $T and QueueName in place of $Q.
func (p *peer) write(frame string) error {
	ctx, cancel := context.WithTimeout(p.t.Context(), streamPatience)
	defer cancel()
	fields := strings.NewReplacer("$T", fmt.Sprintf(`"Time":%d`, p.time), "$Q", fmt.Sprintf(`"QueueName":%q`, p.queue))
	return p.ws.Write(ctx, websocket.MessageText, []byte(fields.Replace(frame)))
}

func (p *peer) send(format string, args ...any) {
	p.t.Helper()
	noError(p.t, p.write(fmt.Sprintf(format, args...)))
}

// sendMessages writes one frame with sends.
func (p *peer) sendMessages(first, count int) {
	p.t.Helper()
	p.send(`{$T,"SendMessage":[%s]}`, numbers(first, count, `{"Number":#,$Q,"MessageBody":"x"}`))
}

func (p *peer) read() (err error) {
	p.t.Helper()
	ctx, cancel := context.WithTimeout(p.t.Context(), streamPatience)
	defer cancel()
	if _, p.last, err = p.ws.Read(ctx); ctx.Err() != nil {
		p.t.Fatal("the node is silent")
	} else if err != nil {
		return err
	}
	var f struct {
		Time     int64
		Results  []peerResult
		Messages []peerJob
	}
	if err := json.Unmarshal(p.last, &f); err != nil || f.Time == 0 {
		p.t.Fatalf("frame %s: %v", p.last, err)
	}
	p.time, p.jobs = f.Time, append(p.jobs, f.Messages...)
	for _, result := range f.Results {
		if _, twice := p.results[result.Number]; twice {
			p.t.Errorf("two results for %d", result.Number)
		}
		p.results[result.Number] = result
	}
	return nil
}

// result waits for the result of an operation.
func (p *peer) result(number int) peerResult {
	p.t.Helper()
	for {
		if result, ok := p.results[number]; ok {
			delete(p.results, number)
			return result
		}
		noError(p.t, p.read())
	}
}

// expect waits for a result with an error code, or without an error if code is empty.
func (p *peer) expect(number int, code string) peerResult {
	p.t.Helper()
	result := p.result(number)
	if result.Error.Code != code {
		p.t.Fatalf("operation %d: %+v, want the code %q", number, result, code)
	}
	return result
}

// roundTrip returns when the node has read all earlier frames.
func (p *peer) roundTrip() {
	p.t.Helper()
	p.beats++
	p.send(`{"Heartbeat":[{"Number":%d}]}`, 10_000+p.beats)
	p.expect(10_000+p.beats, "")
}

// expectJobs waits until the stream has brought this many jobs, and no more.
func (p *peer) expectJobs(total int) {
	p.t.Helper()
	for len(p.jobs) < total {
		noError(p.t, p.read())
	}
	if p.roundTrip(); len(p.jobs) != total {
		p.t.Fatalf("%d jobs, want %d", len(p.jobs), total)
	}
}

// expectClose reads to the end of the stream. The code is 0 for an end without a reason.
func (p *peer) expectClose(code int, reason string) {
	p.t.Helper()
	err := p.read()
	for err == nil {
		err = p.read()
	}
	if got, _ := errors.AsType[websocket.CloseError](err); int(got.Code) != code || !strings.HasPrefix(got.Reason, reason) {
		p.t.Errorf("the stream ended with %v, want %d %s", err, code, reason)
	}
}
