package metrics

import (
	"errors"
	"os"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"

	"github.com/fastqueue/fastqueue/auth"
	"github.com/fastqueue/fastqueue/cluster"
	"github.com/fastqueue/fastqueue/fsm/errcode"
	"github.com/fastqueue/fastqueue/fsm/fsmpb"
	"github.com/fastqueue/fastqueue/httpd/internal/apierror"
	"github.com/fastqueue/fastqueue/httpd/internal/traffic"
)

// Metrics counts the requests to this node, whichever node leads. docs/metrics.md describes all
// metrics. Each label has a limited number of values.
type Metrics struct {
	Registry *prometheus.Registry
	Callers  *traffic.Table

	requests               *prometheus.CounterVec
	streamErrors           *prometheus.CounterVec
	seconds                *prometheus.HistogramVec
	InFlight               prometheus.Gauge
	Connections            prometheus.Gauge
	Streams, Subscriptions prometheus.Gauge
	Operations             prometheus.Counter
	Certificate            *prometheus.GaugeVec          // without labels, so that it is missing without a certificate
	rejected               map[string]prometheus.Counter // by error code
	SlowClients            prometheus.Counter
	auth                   map[authAttempt]prometheus.Counter
	tokens                 map[string]prometheus.Counter // rejected, by reason
	Unknown                prometheus.Counter
	Replays                prometheus.Counter

	Sent, Duplicates, Received, Deleted, Failed, redelivered, empty prometheus.Counter
	Undelivered, Blocked                                            prometheus.Counter
	StepsSaved, StepsFailed, Waits, Signals, Stops, Restarts        prometheus.Counter
	timeInQueue                                                     prometheus.Histogram
}

// authAttempt is the result of checking a credential.
type authAttempt struct {
	method auth.Method
	ok     bool
}

// New registers the metrics of one server. GET /metrics shows everything in the registry.
func New(registry *prometheus.Registry) *Metrics {
	f := promauto.With(registry)
	counter := func(name, help string) prometheus.Counter {
		return f.NewCounter(prometheus.CounterOpts{Name: "fastqueue_" + name, Help: help})
	}
	gauge := func(name, help string) prometheus.Gauge {
		return f.NewGauge(prometheus.GaugeOpts{Name: "fastqueue_" + name, Help: help})
	}
	vector := func(name, help string, labels ...string) *prometheus.CounterVec {
		return f.NewCounterVec(prometheus.CounterOpts{Name: "fastqueue_" + name, Help: help}, labels)
	}
	m := &Metrics{
		Registry: registry,
		Callers:  traffic.NewTable(),
		requests: vector("http_requests_total", "Completed requests. The route of a message request ends with its Action.", "route", "method", "code"),
		seconds: f.NewHistogramVec(prometheus.HistogramOpts{
			Name: "fastqueue_http_request_seconds", Help: "Time from the request header to the end of the response, including long polls.",
			Buckets: []float64{.0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 20, 30},
		}, []string{"route"}),
		InFlight:      gauge("http_in_flight", "Requests in progress, including long polls."),
		Connections:   gauge("http_connections", "Open client connections."),
		Streams:       gauge("streams", "Open streams of clients."),
		Subscriptions: gauge("subscriptions", "Subscriptions of workers on these streams."),
		streamErrors:  vector("stream_errors_total", "Operations on streams that failed, and streams that the node closed with an error, by HTTP status.", "code"),
		Operations:    counter("stream_operations_total", "Operations that arrived on streams."),
		Certificate: f.NewGaugeVec(prometheus.GaugeOpts{
			Name: "fastqueue_http_certificate_expiry_timestamp_seconds", Help: "Expiry time of the certificate in --tls-cert.",
		}, nil),
		Unknown: counter("unknown_outcome_total", "Writes that returned the outcome unknown. They may have been applied."),
		Replays: counter("idempotent_replays_total", "Sends and signals that returned the stored result of an earlier one with the same Idempotency-Key."),

		Sent:        counter("messages_sent_total", "Messages sent by producers through this node."),
		Duplicates:  counter("messages_duplicate_total", "Messages that were not stored, because an earlier one has the same key."),
		Received:    counter("messages_received_total", "Messages received by consumers through this node, including redeliveries."),
		Undelivered: counter("messages_undelivered_total", "Messages returned to their queue because the client did not get the response."),
		Deleted:     counter("messages_deleted_total", "Messages deleted or cancelled through this node."),
		Failed:      counter("messages_failed_total", "Messages returned by consumers through this node with an error or as dead."),
		redelivered: counter("messages_redelivered_total", "Received messages that had been received before."),
		empty:       counter("receive_empty_total", "Receives that returned no message."),
		Blocked:     counter("follow_ups_blocked_total", "Deletes and calls that were rejected, because the queue of a follow-up job or child was full."),
		StepsSaved:  counter("steps_saved_total", "Steps whose values workers have saved through this node."),
		StepsFailed: counter("steps_failed_total", "Steps whose failures workers have saved through this node."),
		Waits:       counter("job_waits_total", "Waits for a time, a signal or children that jobs have begun through this node."),
		Signals:     counter("signals_total", "Signals sent to jobs through this node."),
		Stops:       counter("stops_total", "Stops of jobs through this node."),
		Restarts:    counter("restarts_total", "Restarts of jobs through this node."),
		timeInQueue: f.NewHistogram(prometheus.HistogramOpts{
			Name: "fastqueue_time_in_queue_seconds", Help: "Time from sending a message to its first receive, including its delay.",
			Buckets: []float64{.001, .005, .01, .05, .1, .5, 1, 5, 10, 30, 60, 300, 900, 3_600, 21_600, 86_400},
		}),
	}
	registry.MustRegister(m.Callers)
	m.resolve(
		vector("http_rejected_total", "Requests rejected to protect the node.", "reason"),
		vector("auth_attempts_total", "Checks of passwords, tokens, API keys and local secrets.", "method", "result"),
		vector("tokens_rejected_total", "Rejected tokens and API keys.", "reason"),
	)
	return m
}

// Reasons for rejecting a token or API key.
const (
	tokenExpired  = "expired"
	tokenInvalid  = "invalid" // forged, or of another cluster
	tokenRevoked  = "revoked" // after a logout, or if the user was deleted or changed the password
	apiKeyInvalid = "api_key" // unknown, revoked or expired API key
	refreshReused = "reused"  // a refresh token was used twice, so it may be stolen
	refreshEnded  = "refresh" // invalid or expired refresh token
	authFailed    = "failed"  // result of an attempt
	authOK        = "ok"      // result of an attempt
	slowClient    = "slow_client"
)

// resolve creates every series at the start. So they are all visible, and requests need no lookup
// by label.
func (m *Metrics) resolve(rejected, attempts, tokens *prometheus.CounterVec) {
	m.SlowClients = rejected.WithLabelValues(slowClient)
	m.rejected = map[string]prometheus.Counter{
		apierror.CodeBodyTooLarge: rejected.WithLabelValues("body_too_large"),
		auth.CodeBusy:             rejected.WithLabelValues("busy"),
		cluster.CodeOverloaded:    rejected.WithLabelValues("overload"),
		cluster.CodeDiskLow:       rejected.WithLabelValues("disk_low"),
	}
	m.auth = map[authAttempt]prometheus.Counter{}
	for _, by := range []auth.Method{auth.ByPassword, auth.ByToken, auth.ByAPIKey, auth.ByIssuer, auth.ByLocalSecret} {
		m.auth[authAttempt{by, true}] = attempts.WithLabelValues(string(by), authOK)
		m.auth[authAttempt{by, false}] = attempts.WithLabelValues(string(by), authFailed)
	}
	m.tokens = map[string]prometheus.Counter{}
	for _, reason := range []string{tokenExpired, tokenInvalid, tokenRevoked, apiKeyInvalid, refreshReused, refreshEnded} {
		m.tokens[reason] = tokens.WithLabelValues(reason)
	}
}

// Attempted counts a credential check.
func (m *Metrics) Attempted(by auth.Method, ok bool) {
	if c := m.auth[authAttempt{by, ok}]; c != nil {
		c.Inc()
	}
}

// FailedOperation counts an error on a stream.
func (m *Metrics) FailedOperation(by *auth.Caller, status int, e *errcode.Error) {
	m.CountCaller(by, traffic.Counts{Rejections: 1})
	m.streamErrors.WithLabelValues(strconv.Itoa(status)).Inc()
	if e.Unknown {
		m.Unknown.Inc()
	}
	m.CountRejection(by.Method, e)
}

func (m *Metrics) CountRejection(by auth.Method, e *errcode.Error) {
	if c := m.rejected[e.PublicCode()]; c != nil {
		c.Inc()
	}
	if e.FollowUp > 0 && e.PublicCode() == errcode.QueueFull || e.Code == apierror.CodeChildrenBlocked {
		m.Blocked.Inc()
	}
	if e.Code == apierror.CodeBodyUnreadable && errors.Is(e, os.ErrDeadlineExceeded) {
		m.SlowClients.Inc()
	}
	if c := m.tokens[rejection(by, e)]; c != nil {
		c.Inc()
	}
}

// rejection returns why a token was rejected, or an empty string if it was not.
func rejection(by auth.Method, e *errcode.Error) string {
	switch {
	case e.Code == errcode.RefreshReused:
		return refreshReused
	case e.Code == errcode.RefreshInvalid:
		return refreshEnded
	case e.Code == auth.CodeTokenExpired:
		return tokenExpired
	case e.PublicCode() != errcode.Unauthenticated:
		return ""
	case by == auth.ByAPIKey:
		return apiKeyInvalid
	case by != auth.ByToken && by != auth.ByIssuer:
		return ""
	case errors.Is(e, auth.ErrTokenInvalid), errors.Is(e, auth.ErrTokenKey):
		return tokenInvalid
	}
	return tokenRevoked
}

// Applied counts the effects of operations. If this node has retried them, a stored result is that of its own attempt.
func (m *Metrics) Applied(operations []*fsmpb.Operation, results []*fsmpb.OperationResult, retried bool) {
	var sent, deleted float64
	for i, r := range results {
		switch o := operations[i]; {
		case r.Error != nil, r.Repeated && !retried:
		case r.Replayed:
			m.Replays.Inc()
		case r.Duplicate:
			m.Duplicates.Inc()
		case o.Send != nil:
			sent++
		case o.Delete != nil:
			deleted++
		case o.Signal != nil:
			m.Signalled(o.Signal)
		case o.Change != nil:
			m.Saved(o.Change.Step)
		default:
			m.returned(o.Return, r.Returned)
		}
		for _, one := range r.Sent {
			if !r.Replayed && (!r.Repeated || retried) {
				sent += float64(one.GetStored())
			}
		}
	}
	m.Sent.Add(sent)
	m.Deleted.Add(deleted)
}

// DeletedMessages counts the messages that were deleted.
func (m *Metrics) DeletedMessages(rejected []*fsmpb.Error) {
	n := 0
	for _, e := range rejected {
		if e.GetCode() == "" {
			n++
		}
	}
	m.Deleted.Add(float64(n))
}

// ReturnedMessages counts the failed attempts and the waits. Operators return messages by their IDs, without an attempt.
func (m *Metrics) ReturnedMessages(returns []*fsmpb.MessageReturn, returned []*fsmpb.ReturnedMessage) {
	for i, r := range returns {
		if returned[i].GetError().GetCode() == "" && r.GetReceipt().GetDelivery() != 0 {
			m.returned(r, returned[i])
		}
	}
}

// returned counts the end of an attempt.
func (m *Metrics) returned(r *fsmpb.MessageReturn, result *fsmpb.ReturnedMessage) {
	switch {
	case r.GetError() != "" || r.GetDead():
		m.Failed.Inc()
	case r.GetRestart() != nil:
		m.Restarts.Inc()
		m.Sent.Add(float64(len(r.Restart.Send)))
	case r.GetStopped():
		m.Deleted.Inc()
	case r.GetWait() != nil:
		m.Waits.Inc()
		m.Sent.Add(float64(result.GetChildren()))
	}
}

// Signalled counts a signal or a stop.
func (m *Metrics) Signalled(c *fsmpb.SignalMessage) {
	if c.Stop {
		m.Stops.Inc()
	} else {
		m.Signals.Inc()
	}
}

// Saved counts the step of a renewal, if it has one.
func (m *Metrics) Saved(step *fsmpb.Step) {
	switch {
	case step == nil:
	case step.Error != "":
		m.StepsFailed.Inc()
	default:
		m.StepsSaved.Inc()
	}
}

// Delivered counts the messages of a receive.
func (m *Metrics) Delivered(deliveries []*fsmpb.Delivery) {
	if len(deliveries) == 0 {
		m.empty.Inc()
		return
	}
	m.Received.Add(float64(len(deliveries)))
	for _, d := range deliveries {
		if d.GetCount() > 1 {
			m.redelivered.Inc()
		} else if d.GetFirstReceiveMs() > 0 && (d.GetStepCount() == 0 || d.GetDelivery() == 1) { // not after a wait
			m.timeInQueue.Observe(max(0, float64(d.GetFirstReceiveMs()-d.GetMessage().GetSentMs())/1000))
		}
	}
}

// CountCaller adds to the counts of a caller. Requests without a credential, such as health checks,
// count for nobody. Only a count of requests can read the state, to find the caller's name.
func (m *Metrics) CountCaller(by *auth.Caller, more traffic.Counts) {
	if by.Method == auth.ByNothing || more == (traffic.Counts{}) {
		return
	}
	if m.Callers.Add(by.ID, time.Now(), more) {
		m.Callers.SetName(by.ID, by.Name(), by.Method == auth.ByAPIKey)
	}
}
