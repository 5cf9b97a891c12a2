package httpd

import (
	"bufio"
	"context"
	"encoding/base64"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"

	"github.com/coder/websocket"

	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
)

// streamProtocol is the subprotocol of the WebSocket, which names the version of docs/stream.md.
const streamProtocol = "fastqueue.v1"

// minSessionBytes keeps the clients of one caller from choosing the same session by accident.
const minSessionBytes = 16

// The buffers of a stream are small, because most streams are idle. Package port has another one for reading.
const (
	streamReadBuffer  = 64
	streamWriteBuffer = 2 << 10
)

// streams are the open streams of a node.
type streams struct {
	places *quota // so that connections are left for requests

	mu     sync.Mutex
	open   map[*stream]bool
	closed bool
	ended  sync.WaitGroup
}

// upgrade is the response that turns a connection into a stream.
type upgrade struct{ session string }

// openStream checks a request for a stream. reply accepts it.
func (s *Server) openStream(ctx context.Context, r *request) (any, error) {
	p, err := r.parameters("session")
	if err != nil {
		return nil, err
	}
	h := r.http.Header
	asWrite := *r.http
	asWrite.Method = http.MethodPost
	if err := s.crossOrigin.Check(&asWrite); err != nil {
		return nil, &fsm.Error{Code: codeForeignPage, Cause: err}
	}
	// A revoked credential can still have a valid signature, or be in the cache. The state of this node may be older than a valid one.
	if _, err := r.caller.ReadStale(ctx, &fsmpb.Query{Op: &fsmpb.Query_CheckPrincipal{CheckPrincipal: &fsmpb.CheckPrincipal{}}}); err != nil {
		if err := r.caller.Verify(ctx, nil); err != nil {
			return nil, err
		}
	}
	switch {
	case r.http.Method != http.MethodGet || !hasToken(h, "Upgrade", "websocket") || !hasToken(h, "Connection", "upgrade"):
		return nil, &fsm.Error{Code: codeNoWebSocket}
	case !hasToken(h, "Sec-WebSocket-Protocol", streamProtocol):
		return nil, invalid("Sec-WebSocket-Protocol", "offer %s", streamProtocol)
	case h.Get("Sec-WebSocket-Version") != "13":
		return nil, invalid("Sec-WebSocket-Version", "be 13")
	case !isWebSocketKey(h.Values("Sec-WebSocket-Key")):
		return nil, invalid("Sec-WebSocket-Key", "be 16 bytes in base64")
	case s.node.Draining(), !s.node.HasLevel(fsm.StreamLevel) && len(s.node.Ready()) > 0: // a node that is catching up does not know the level
		return nil, errMove
	case s.node.Level() < fsm.StreamLevel:
		return nil, &fsm.Error{Code: fsm.CodeUpgradeUnfinished}
	}
	session := p.Get("session")
	if len(session) < minSessionBytes || len(session) > fsm.MaxClientSessionBytes || !isWord(session, "-_") {
		return nil, invalid("session", "be %d to %d random characters of A-Z, a-z, 0-9, _ and -, such as a UUID", minSessionBytes, fsm.MaxClientSessionBytes)
	}
	if places := s.streams.places; !places.tryTake(r.caller.ID, 1) {
		return nil, &fsm.Error{Code: cluster.CodeOverloaded, Detail: fmt.Sprintf(
			"This node has reached its limit of streams: %d for all users, and %d for one. Use another node or plain requests.", places.max, places.maxPerUser())}
	}
	return upgrade{session}, nil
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

// acceptStream completes the handshake and starts the stream. It returns the status of the response.
func (s *Server) acceptStream(w http.ResponseWriter, r *request, u upgrade) int {
	taken := &takeover{ResponseWriter: w, out: &outlet{}}
	ws, err := websocket.Accept(taken, r.http, &websocket.AcceptOptions{
		Subprotocols: []string{streamProtocol}, InsecureSkipVerify: true, // openStream has checked the origin
	})
	if err != nil { // Accept has responded
		s.streams.places.release(r.caller.ID, 1)
		s.logger.Debug("stream not opened", "request_id", r.id, "error", err)
		return http.StatusBadRequest
	}
	ws.SetReadLimit(-1) // readFrame has its own, with a better error
	st := newStream(s, r, ws, taken.out, u.session)
	isLate := !s.streams.add(st)
	s.metrics.streams.Inc()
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
	return socket, buffers, nil
}

// add records a stream. It returns false if the server is closing.
func (all *streams) add(st *stream) bool {
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.closed {
		return false
	}
	all.open[st] = true
	all.ended.Add(1)
	return true
}

func (all *streams) remove(st *stream) {
	all.places.release(st.caller.ID, 1)
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.open[st] {
		delete(all.open, st)
		all.ended.Done()
	}
}

// each calls f for every open stream. f must not block.
func (all *streams) each(f func(*stream)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for st := range all.open {
		f(st)
	}
}

// close tells all clients to move, and waits until their operations have results. When ctx ends, it closes the connections.
func (all *streams) close(ctx context.Context) {
	all.mu.Lock()
	all.closed = true
	all.mu.Unlock()
	all.each(func(st *stream) { st.end(errMove) })
	defer context.AfterFunc(ctx, func() { all.each((*stream).abort) })()
	all.ended.Wait()
}
