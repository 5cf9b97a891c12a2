package httpd

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/cluster/backup"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/history"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/api/access"
	clusterapi "github.com/fastqueue/fastqueue/httpd/internal/api/cluster"
	"github.com/fastqueue/fastqueue/httpd/internal/api/job"
	"github.com/fastqueue/fastqueue/httpd/internal/api/queue"
	"github.com/fastqueue/fastqueue/httpd/internal/api/schedule"
	"github.com/fastqueue/fastqueue/httpd/internal/cert"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
	"github.com/fastqueue/fastqueue/httpd/internal/quota"
	"github.com/fastqueue/fastqueue/httpd/internal/stream"
	"github.com/fastqueue/fastqueue/httpd/internal/wire"
	"github.com/fastqueue/fastqueue/httpd/port"
)

// Config is the configuration of a Server.
type Config struct {
	Addr   string // host:port; port 0 chooses a free one
	Logger hclog.Logger
	Auth   *auth.Authenticator

	Registration Registration // who can create users without being an admin

	Standby bool // the node rejects clients

	TestNode *cluster.TestNode // nil: the clock cannot advance. Otherwise, Auth must use it, too

	Certificate *Certificate // for HTTPS; nil: only HTTP
	PlainHTTP   bool         // other machines need no HTTPS

	Limits Limits // zero values mean the defaults

	Metrics      *Metrics                                                 // each server needs its own; nil: new ones in a new registry
	QueueMetrics func(match func(queue string) bool) prometheus.Collector // for /metrics?queue=GLOB; nil: none
	MetricsOpen  bool                                                     // /metrics needs no credential
}

// Registration is who can create users without the credential of an admin.
type Registration int

const (
	RegistrationClosed Registration = iota // nobody
	RegistrationLocal                      // clients on this machine
	RegistrationOpen                       // everyone who can reach this node
)

// isOpenTo reports whether a request needs no credential to create a user.
func (g Registration) isOpenTo(r *api.Request) bool {
	return g == RegistrationOpen || g == RegistrationLocal && auth.IsLocal(r.HTTP)
}

// TLSFiles are the paths of PEM files.
type TLSFiles struct {
	Certificate string // with its intermediate certificates
	Key         string
	ClientCA    string // authorities of the certificates that other machines need; empty: they need none
}

// Certificate is the certificate of the API. It reads its files again when they have changed. It is
// safe for concurrent use.
type Certificate struct{ source *cert.Certificate }

// OpenCertificate reads the files. An expired certificate is no error, so that a node can restart.
func OpenCertificate(files TLSFiles, logger hclog.Logger) (*Certificate, error) {
	source, err := cert.Open(cert.TLSFiles(files), logger, time.Now)
	if err != nil {
		return nil, err
	}
	return &Certificate{source}, nil
}

// Config returns the configuration for a new connection.
func (c *Certificate) Config() *tls.Config { return c.source.Config() }

// Expires returns when the certificate expires.
func (c *Certificate) Expires() time.Time { return c.source.Expires() }

func (c *Certificate) wantsClientCertificates() bool { return c != nil && c.source.HasClientCA() }

// Server serves the HTTP API of one node.
type Server struct {
	node      Node
	testNode  *cluster.TestNode // can be nil
	logger    hclog.Logger
	auth      *auth.Authenticator
	buffers   wire.Buffers
	bodies    *quota.Quota // bytes
	responses *quota.ResponseBudget
	polls     api.Polls
	streams   *stream.Hub
	reserve   reserve

	longLists    api.Lists
	consolePages *quota.Quota // that are being rendered

	// The handlers of the routes:
	jobs      job.Handlers
	queues    queue.Handlers
	schedules schedule.Handlers
	access    access.Handlers
	cluster   clusterapi.Handlers
	actions   map[string]handler

	standby      bool
	registration Registration
	crossOrigin  http.CrossOriginProtection // rejects writes by web pages of other origins

	// Rate limits for log messages:
	rejections cluster.LogLimit // requests that the cluster or this node could not handle
	faults     cluster.LogLimit // internal errors

	certificate *Certificate
	plainHTTP   bool

	metrics      *metrics.Metrics
	queueMetrics func(match func(queue string) bool) prometheus.Collector
	metricsOpen  bool
	scraping     *quota.Quota // for one request for metrics at a time

	addr     string
	limits   Limits
	http     *port.Server
	listener net.Listener // set by Open
	failed   chan error
}

// New returns a server that Open starts.
func New(cfg Config, node Node) *Server { return newServer(cfg, node, routes) }

func newServer(cfg Config, node Node, routesOf func(*Server) []route) *Server {
	s := &Server{node: node, logger: cfg.Logger, auth: cfg.Auth, addr: cfg.Addr,
		testNode: cfg.TestNode, failed: make(chan error, 1)}
	s.registration, s.limits, s.standby = cfg.Registration, cfg.Limits.orDefaults(), cfg.Standby
	s.certificate, s.plainHTTP = cfg.Certificate, cfg.PlainHTTP
	s.bodies, s.reserve = quota.New(s.limits.BodyBytes), newReserve(s.limits)
	connections := int64(s.limits.Connections)
	s.polls = api.Polls{Quota: quota.New(connections), Connections: quota.NewWhole(connections)}
	s.longLists, s.scraping = api.Lists{Quota: quota.New(quota.Turns)}, quota.New(quota.Turns)
	s.consolePages = quota.New(maxConsolePages)
	s.responses = quota.NewResponseBudget(s.limits.ResponseBytes)
	if cfg.Metrics == nil {
		cfg.Metrics = NewMetrics(prometheus.NewRegistry())
	}
	s.metrics, s.queueMetrics, s.metricsOpen = cfg.Metrics.counters, cfg.QueueMetrics, cfg.MetricsOpen
	if s.logger == nil {
		s.logger = hclog.NewNullLogger()
	}
	s.rejections.PerSecond = 1
	s.setUpHandlers()
	s.streams = stream.NewHub(s.streamOptions())
	s.node.ServeWorkers(s.streams.Workers)
	s.metrics.Callers.WatchPolls(s.polls.UsedBy)
	s.cluster.ShareCallers()
	table := routesOf(s)
	router := s.engine(table, s.unknownPath)
	serving := port.Config{
		Handler:     router,
		WhenFull:    admitOperators(router, s.engine(healthRoutes(table), s.tooManyConnections)),
		Logger:      s.logger,
		ReadHeader:  s.limits.ReadHeader,
		Read:        s.limits.Read,
		Write:       s.limits.Write,
		Idle:        s.limits.Idle,
		HeaderBytes: s.limits.HeaderBytes,
		Connections: s.limits.Connections,
		Memory:      s.limits.Memory,
		Opened:      func(by int) { s.metrics.Connections.Add(float64(by)) },
	}
	if s.certificate != nil {
		serving.TLS = s.certificate.Config
	}
	s.http = port.New(serving)
	return s
}

// setUpHandlers gives each group of handlers what it uses.
func (s *Server) setUpHandlers() {
	s.jobs = job.Handlers{
		Node: s.node, Auth: s.auth, Logger: s.logger, Metrics: s.metrics,
		Responses: s.responses, Polls: s.polls, Lists: s.longLists,
	}
	s.queues = queue.Handlers{Node: s.node, Schedules: &s.schedules, Lists: s.longLists}
	s.schedules = schedule.Handlers{Clock: s.node, Metrics: s.metrics, Lists: s.longLists}
	s.access = access.Handlers{
		Clock: s.node, Auth: s.auth, Logger: s.logger, Metrics: s.metrics, Lists: s.longLists,
		IsRegistrationOpen: func(r *api.Request) bool { return s.registration.isOpenTo(r) },
	}
	s.cluster = clusterapi.Handlers{
		Node: s.node, TestNode: s.testNode, Callers: s.metrics.Callers, Lists: s.longLists,
	}
	s.actions = handlersOf(actions(s))
}

// Open starts to listen. It returns an error if the port is in use.
func (s *Server) Open() error {
	l, err := net.Listen("tcp", s.addr)
	if err != nil {
		return fmt.Errorf("http listener: %w", err)
	}
	s.listener = l
	go func() {
		if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			s.failed <- fmt.Errorf("http server: %w", err)
		}
	}()
	return nil
}

// Handler returns the API without a listener.
func (s *Server) Handler() http.Handler { return s.http.Handler }

// Failed returns a channel that gets the error of a server that stopped without Close.
func (s *Server) Failed() <-chan error { return s.failed }

// Close stops listening and waits for the requests in progress until ctx ends. Then it closes the
// remaining connections. Drain the node first, so that responses tell clients to close their
// connections.
func (s *Server) Close(ctx context.Context) error {
	var streams sync.WaitGroup
	defer streams.Wait()
	streams.Go(func() { s.streams.Close(ctx) })
	err := s.http.Shutdown(ctx)
	if err == nil {
		return nil
	}
	if closeErr := s.http.Close(); closeErr != nil {
		err = errors.Join(err, closeErr)
	}
	return fmt.Errorf("http shutdown: %w", err)
}

// realTime returns the time of the node without what a test has skipped.
func (s *Server) realTime() time.Time {
	if s.testNode != nil {
		return s.testNode.Now()
	}
	return s.node.Now()
}

// Node is the part of this node's cluster member that needs no caller. Commands and queries go
// through an auth.Caller. The methods are safe for concurrent use.
type Node interface {
	// RemoveMember removes a member from the cluster, unless the cluster could lose its quorum.
	RemoveMember(ctx context.Context, name string) error
	// TransferLeadership makes a member the leader and returns its name. If name is empty, it
	// chooses the most up-to-date voter.
	TransferLeadership(ctx context.Context, name string) (leader string, err error)
	// Backup returns a backup of the node's state with the entry at index.
	Backup(ctx context.Context, index uint64) (backup.Stream, error)
	// WaitTime returns how long a receive without its own wait time waits for a message.
	WaitTime(queue string) time.Duration
	// Now returns the time of this node. It is never behind the clock of the node's state.
	Now() time.Time
	// History returns the samples that this node has taken of all queues.
	History() *history.History
	// Cluster returns what this node knows about the cluster. It works without a leader.
	Cluster() cluster.View
	// ClusterNow is Cluster after asking all members.
	ClusterNow(ctx context.Context) cluster.View
	// ServeWorkers sets the source of this node's workers.
	ServeWorkers(local cluster.WorkerSource)
	// Workers asks all members for a page of the workers of a queue.
	Workers(ctx context.Context, queue, after string, limit uint32) cluster.WorkerList
	// Processes asks all members for a page of the worker processes, with the queues that can allows to look at.
	Processes(ctx context.Context, can []*fsmpb.Right, after string, limit uint32) cluster.ProcessList
	// Ready returns the reasons why this node should get no requests.
	Ready() []string
	// Contact returns how closely this node follows the leader.
	Contact() cluster.Contact
	// Level returns the level of the cluster, as far as this node knows.
	Level() uint32
	// HasLevel reports whether the cluster has reached a level. It asks the leader before it says no.
	HasLevel(level uint32) bool
	// Draining reports whether this node is about to stop.
	Draining() bool
}
