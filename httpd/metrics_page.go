package httpd

import (
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"net/http"
	"path"
	"strings"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/fsm/limits"
	"github.com/fastqueue/fastqueue/fsm/rights"
	"github.com/fastqueue/fastqueue/httpd/internal/api"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/metrics"
)

// Metrics counts the requests to this node, whichever node leads. docs/metrics.md describes them.
type Metrics struct{ counters *metrics.Metrics }

// NewMetrics registers the metrics of one server. GET /metrics shows everything in the registry.
func NewMetrics(registry *prometheus.Registry) *Metrics { return &Metrics{metrics.New(registry)} }

// maxGlobBytes limits ?queue. No queue name is longer.
const maxGlobBytes = limits.MaxQueueNameBytes

var metricsRight = &fsmpb.Right{Verb: fsmpb.Verb_LOOK, Pattern: rights.AnyQueue}

// showMetrics returns all metrics in the text format of Prometheus, or with ?queue=GLOB only those
// of matching queues. It works without a leader.
func (s *Server) showMetrics(ctx context.Context, r *api.Request) (any, error) {
	if err := s.mayReadMetrics(ctx, r); err != nil {
		return nil, err
	}
	gatherer, err := s.gathererFor(r)
	if err != nil {
		return nil, err
	}
	place, err := s.beginRead(r)
	if err != nil {
		return nil, err
	}
	defer place.Release()
	end, ok := s.scraping.Turn(ctx, r.Caller.ID) // one at a time, because there can be 100,000 queues
	if !ok {
		return nil, &errcode.Error{Code: auth.CodeBusy, Detail: "The metrics are being read by others at the moment. Read them less often."}
	}
	defer end()
	if s.certificate != nil {
		s.metrics.Certificate.WithLabelValues().Set(float64(s.certificate.Expires().Unix()))
	}
	families, err := gatherer.Gather()
	if err != nil {
		return nil, fmt.Errorf("gather metrics: %w", err)
	}
	return encodeMetrics(families, acceptsGzip(r.HTTP.Header))
}

// mayReadMetrics returns an error unless the request comes from this machine or its caller may look at
// all queues.
func (s *Server) mayReadMetrics(ctx context.Context, r *api.Request) error {
	if s.metricsOpen || auth.IsLocal(r.HTTP) {
		return nil
	}
	return r.Identified(s.auth.IdentifyWithoutLeader(ctx, r.HTTP, metricsRight))
}

// gathererFor returns the metrics that the request asks for.
func (s *Server) gathererFor(r *api.Request) (prometheus.Gatherer, error) {
	query := r.HTTP.URL.Query()
	if !query.Has("queue") {
		return s.metrics.Registry, nil
	}
	glob := query.Get("queue")
	if _, err := path.Match(glob, ""); err != nil || glob == "" || len(glob) > maxGlobBytes {
		return nil, apierror.Invalid("queue", "be a pattern of at most %d bytes for the names of queues, such as orders-* (* any characters, ? one, [a-c] one of these)", maxGlobBytes)
	}
	some := prometheus.NewRegistry()
	if s.queueMetrics != nil {
		matches := func(name string) bool {
			ok, err := path.Match(glob, name)
			return ok && err == nil
		}
		if err := some.Register(s.queueMetrics(matches)); err != nil {
			return nil, fmt.Errorf("register queue metrics: %w", err)
		}
	}
	return some, nil
}

func acceptsGzip(h http.Header) bool {
	for _, accepted := range strings.Split(strings.Join(h.Values("Accept-Encoding"), ","), ",") {
		name, parameters, _ := strings.Cut(accepted, ";")
		if strings.TrimSpace(name) == "gzip" && strings.ReplaceAll(parameters, " ", "") != "q=0" {
			return true
		}
	}
	return false
}

// encodeMetrics returns the metrics in text format 0.0.4, which all collectors support.
func encodeMetrics(families []*dto.MetricFamily, zip bool) (page, error) {
	format := expfmt.NewFormat(expfmt.TypeTextPlain)
	p := page{contentType: string(format)}
	var b bytes.Buffer
	var encoder expfmt.Encoder
	var zipper *gzip.Writer
	if zip {
		zipper = gzip.NewWriter(&b)
		encoder = expfmt.NewEncoder(zipper, format)
		p.encoding = "gzip"
	} else {
		encoder = expfmt.NewEncoder(&b, format)
	}
	for _, f := range families {
		if err := encoder.Encode(f); err != nil {
			return p, fmt.Errorf("encode metrics: %w", err)
		}
	}
	if zip {
		if err := zipper.Close(); err != nil {
			return p, fmt.Errorf("compress metrics: %w", err)
		}
	}
	p.body, p.own = b.Bytes(), true
	return p, nil
}
