package port

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/fastqueue/fastqueue/fsm/memory"
)

// Config is the configuration of a Server. All fields except TLS and Memory are required.
type Config struct {
	Handler     http.Handler
	WhenFull    http.Handler       // for connections above the limit, which end after one response
	TLS         func() *tls.Config // for a new connection whose first byte begins a handshake; nil: only HTTP
	Logger      hclog.Logger
	ReadHeader  time.Duration // for a header; that of the first request includes the handshake
	Read        time.Duration // for a whole request
	Write       time.Duration // from the header of a request to the end of its response, unless the handler sets a deadline
	Idle        time.Duration // between two requests
	HeaderBytes int           // including the request line
	Connections int           // if all are in use, a new one closes the one that has waited longest for its client
	Opened      func(by int)  // called with 1 for each new connection and with -1 at its end
	Memory      memory.Limit  // lowers maxLargeHeaders
}

// Server serves HTTP/1.1 on one listener.
type Server struct {
	Config
	http         http.Server
	closing      atomic.Bool
	largeHeaders atomic.Int32 // requests with a header of more than smallHeader bytes

	mu      sync.Mutex // guards the pools
	regular pool
	spare   pool // for new connections while every regular one has a request in progress
}

// connKey is the key of the connection in the context of a request.
type connKey struct{}

// New returns a server that Serve starts.
func New(cfg Config) *Server {
	return &Server{
		Config:  cfg,
		regular: pool{limit: cfg.Connections, open: map[*conn]bool{}},
		spare:   pool{limit: spareConnections, open: map[*conn]bool{}},
		http: http.Server{
			ReadHeaderTimeout: cfg.ReadHeader,
			ReadTimeout:       cfg.Read,
			WriteTimeout:      cfg.Write,
			IdleTimeout:       cfg.Idle,
			ErrorLog:          cfg.Logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Warn}),
			ConnContext:       func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) },
			ConnState:         func(c net.Conn, state http.ConnState) { c.(*conn).enter(state) },
			Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				r.Context().Value(connKey{}).(*conn).handle(w, *r)
			}),
			DisableGeneralOptionsHandler: true, // "OPTIONS *" needs the same checks
		},
	}
}

// Serve accepts connections until Shutdown or Close; then it returns http.ErrServerClosed.
func (s *Server) Serve(l net.Listener) error {
	defer s.closeUnused()
	return s.http.Serve(&listener{Listener: l, server: s})
}

// Shutdown stops accepting connections, closes idle ones, and waits until the requests in progress
// have responses or ctx ends.
func (s *Server) Shutdown(ctx context.Context) error {
	s.closing.Store(true)
	return s.http.Shutdown(ctx)
}

// Close closes the listener and all connections at once.
func (s *Server) Close() error {
	s.closing.Store(true)
	return s.http.Close()
}

// closeUnused closes the connections that never had a request. They would delay the shutdown of
// net/http by five seconds.
func (s *Server) closeUnused() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range []*pool{&s.regular, &s.spare} {
		for c := range p.open {
			if !c.used.Load() {
				c.abort()
			}
		}
	}
}

// listener adds new connections to the pools of a server.
type listener struct {
	net.Listener
	server *Server
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	socket, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: socket, server: l.server}
	l.server.add(c)
	return c, nil
}
