package stream

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/coder/websocket"
	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/decode"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/internal/rawframe"
)

// streamProtocol is the subprotocol of the WebSocket, which names the version of sdk/stream.md.
const streamProtocol = "fastqueue.v1"

// minSessionBytes keeps the clients of one caller from choosing the same session by accident.
const minSessionBytes = 16

// The buffers of a stream are small, because most streams are idle. Package port has another one for reading.
const (
	streamReadBuffer  = 64
	streamWriteBuffer = 2 << 10
)

// Node is what streams need to know about their node. httpd.Node describes the methods.
type Node interface {
	wire.Clock
	Contact() cluster.Contact
	Draining() bool
	Level() uint32
}

// KeySource returns the keys for receipt handles, as this node or the leader knows them.
type KeySource interface {
	Keys(ctx context.Context) (*fsmpb.Keys, error)
	LeaderKeys(ctx context.Context) (*fsmpb.Keys, error)
}

// Options are the dependencies and limits of a Hub. All fields are required.
type Options struct {
	Node Node
	Auth KeySource
	// RealTime is Node.Now without what TestNode has skipped. TestNode is nil on other nodes.
	RealTime func() time.Time
	TestNode *cluster.TestNode
	// Peek runs a query for messages.
	Peek func(ctx context.Context, by *auth.Caller, query *fsmpb.Query) (*fsmpb.PeekResult, error)
	// ReturnUndelivered makes jobs ready again that the client did not get.
	ReturnUndelivered func(ctx context.Context, requestID string, jobs *fsmpb.ReceiveResult)

	// Streams share these with plain requests.
	Logger        hclog.Logger
	Rejections    *cluster.LogLimit
	Metrics       *metrics.Metrics
	Buffers       *wire.Buffers
	Bodies, Polls *quota.Quota
	Connections   *quota.Quota
	Responses     *quota.ResponseBudget

	Places    *quota.Quota  // limits streams, so that connections are left for requests
	Life      time.Duration // a stream moves after one to two times this
	Silence   time.Duration // limits the time between two frames of a client
	WriteTime time.Duration // limits the write of a frame, plus a tenth for each MiB
}

// Hub has the open streams of a node. It is safe for concurrent use.
type Hub struct {
	Options
	workerIndex workerIndex

	mu     sync.Mutex
	open   map[*stream]bool
	closed bool
	ended  sync.WaitGroup
}

// NewHub returns a hub without streams.
func NewHub(o Options) *Hub { return &Hub{Options: o, open: map[*stream]bool{}} }

// Upgrade is the response that turns a connection into a stream.
type Upgrade struct {
	session     string
	countsTries bool
	rollbacks   bool
	editions    bool
	wantsLevel  bool
	rawBodies   bool
}

// Admit checks a handshake and takes a place for its stream. After a success, call Accept.
func (h *Hub) Admit(r *http.Request, user uint64, session string) (Upgrade, error) {
	switch {
	case r.Method != http.MethodGet || !hasToken(r.Header, "Upgrade", "websocket") || !hasToken(r.Header, "Connection", "upgrade"):
		return Upgrade{}, &errcode.Error{Code: apierror.CodeNoWebSocket}
	case !hasToken(r.Header, "Sec-WebSocket-Protocol", streamProtocol):
		return Upgrade{}, apierror.Invalid("Sec-WebSocket-Protocol", "offer %s", streamProtocol)
	case r.Header.Get("Sec-WebSocket-Version") != "13":
		return Upgrade{}, apierror.Invalid("Sec-WebSocket-Version", "be 13")
	case !isWebSocketKey(r.Header.Values("Sec-WebSocket-Key")):
		return Upgrade{}, apierror.Invalid("Sec-WebSocket-Key", "be 16 bytes in base64")
	case h.Node.Draining(), h.Node.Contact().Stateless:
		return Upgrade{}, errMove
	}
	if len(session) < minSessionBytes || len(session) > limits.MaxClientSessionBytes || !decode.IsWord(session, "-_") {
		return Upgrade{}, apierror.Invalid("session", "be %d to %d random characters of A-Z, a-z, 0-9, _ and -, such as a UUID", minSessionBytes, limits.MaxClientSessionBytes)
	}
	if places := h.Places; !places.TryTake(user, 1) {
		return Upgrade{}, &errcode.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
			"This node has reached its limit of streams: %d for all users, and %d for one who is alone. Use another node or plain requests.", places.Max, places.MaxPerUser())}
	}
	if !h.Connections.TryTake(user, 1) {
		h.Places.Release(user, 1)
		return Upgrade{}, quota.ConnectionsError(h.Connections)
	}
	return Upgrade{
		session:     session,
		countsTries: wire.CountsTries(r.Header),
		rollbacks:   wire.KnowsRollbacks(r.Header),
		editions:    wire.KnowsEditions(r.Header),
		wantsLevel:  wire.WantsLevel(r.Header),
		rawBodies:   hasToken(r.Header, "FastQueue-Features", rawframe.Feature),
	}, nil
}

func isWebSocketKey(values []string) bool {
	key, err := base64.StdEncoding.DecodeString(strings.Join(values, ","))
	return err == nil && len(key) == 16
}

// hasToken reports whether a header lists a word.
func hasToken(h http.Header, name, token string) bool {
	for _, value := range h.Values(name) {
		for one := range strings.SplitSeq(value, ",") {
			if strings.EqualFold(strings.TrimSpace(one), token) {
				return true
			}
		}
	}
	return false
}

// Accept completes the handshake and starts the stream. It returns the status of the response.
func (h *Hub) Accept(w http.ResponseWriter, r *http.Request, by auth.Caller, requestID string, u Upgrade) int {
	taken := &takeover{ResponseWriter: w, out: &outlet{}}
	ws, err := websocket.Accept(taken, r, &websocket.AcceptOptions{
		Subprotocols: []string{streamProtocol}, InsecureSkipVerify: true, // package httpd has checked the origin
	})
	if err != nil { // Accept has responded
		h.Connections.Release(by.ID, 1)
		h.Places.Release(by.ID, 1)
		h.Logger.Debug("stream not opened", "request_id", requestID, "error", err)
		return http.StatusBadRequest
	}
	ws.SetReadLimit(-1) // readFrame has its own, with a better error
	st := newStream(h, by, requestID, ws, taken.out, u.session)
	st.countsTries, st.rollbacks, st.editions, st.rawBodies = u.countsTries, u.rollbacks, u.editions, u.rawBodies
	st.wantsLevel = u.wantsLevel
	isLate := !h.add(st)
	h.Metrics.Streams.Inc()
	st.start()
	if isLate {
		st.end(errMove)
	}
	return http.StatusSwitchingProtocols
}

// takeover is a response whose connection becomes a stream. It keeps the connection for its deadlines.
type takeover struct {
	http.ResponseWriter
	out *outlet
}

// WriteHeaderNow makes gin write the header. Package websocket calls it.
func (t *takeover) WriteHeaderNow() {
	if w, ok := t.ResponseWriter.(interface{ WriteHeaderNow() }); ok {
		w.WriteHeaderNow()
	}
}

// Hijack implements http.Hijacker.
func (t *takeover) Hijack() (socket net.Conn, buffers *bufio.ReadWriter, err error) {
	if socket, buffers, err = http.NewResponseController(t.ResponseWriter).Hijack(); err != nil {
		return nil, nil, err
	}
	if buffers.Reader.Buffered() == 0 {
		buffers.Reader = bufio.NewReaderSize(socket, streamReadBuffer)
	}
	t.out.socket, buffers.Writer = socket, bufio.NewWriterSize(t.out, streamWriteBuffer)
	return endlessConn{socket}, buffers, nil
}

// endlessConn reports the end of a connection as an error. Package websocket would take io.EOF for
// the end of the current message, even if the rest of that message never arrived.
type endlessConn struct{ net.Conn }

// Read implements io.Reader.
func (c endlessConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

// add records a stream. It returns false if the server is closing.
func (h *Hub) add(st *stream) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		return false
	}
	h.open[st] = true
	h.ended.Add(1)
	return true
}

func (h *Hub) remove(st *stream) {
	h.Connections.Release(st.caller.ID, 1)
	h.Places.Release(st.caller.ID, 1)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.open[st] {
		delete(h.open, st)
		h.ended.Done()
	}
}

// each calls f for every open stream. f must not block.
func (h *Hub) each(f func(*stream)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for st := range h.open {
		f(st)
	}
}

// Close tells all clients to move, and waits until their operations have results. When ctx ends, it closes the connections.
func (h *Hub) Close(ctx context.Context) {
	h.mu.Lock()
	h.closed = true
	h.mu.Unlock()
	h.each(func(st *stream) { st.end(errMove) })
	defer context.AfterFunc(ctx, func() { h.each((*stream).abort) })()
	h.ended.Wait()
}
