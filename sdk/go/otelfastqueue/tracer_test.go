package otelfastqueue_test

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/codes"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"go.opentelemetry.io/otel/trace"

	"github.com/fastqueue/fastqueue/client"
	"github.com/fastqueue/fastqueue/client/clienttest"
	"github.com/fastqueue/fastqueue/sdk/go/otelfastqueue"
)

// scene is one case with a queue and spans of its own. Its methods end the test if they fail.
type scene struct {
	*testing.T
	node     clienttest.Node
	provider *sdk.TracerProvider
	recorder *tracetest.SpanRecorder
	q        string // has MaxMessageBytes of queueLimit
}

const queueLimit = 2000

func TestTraces(t *testing.T) {
	node := clienttest.Start(t)
	for name, run := range map[string]func(*scene){
		"chain": traceFollowsJobs, "batch": batchHasOneSpan, "errors": failuresAreMarked, "root": jobWithoutContextBeginsTrace,
		"key": ownKeyCanBeRepeated, "room": fullMessagesAreSent, "request": fullRequestsAreSent, "global": nilMeansGlobalProvider,
		"steps": stepsHaveSpans, "stop": restartAndStopAreNoErrors,
	} {
		for suffix, protocol := range map[string]client.Protocol{"-stream": client.OnlyStream, "-http": client.OnlyHTTP} {
			t.Run(name+suffix, func(t *testing.T) {
				s := &scene{T: t, node: *node, recorder: tracetest.NewSpanRecorder(), q: name + suffix}
				s.provider = sdk.NewTracerProvider(sdk.WithSpanProcessor(s.recorder))
				s.connect(client.Config{Protocol: protocol, Tracer: otelfastqueue.NewTracer(s.provider)})
				s.must(s.node.Client.CreateQueue(t.Context(), s.q, client.QueueSettings{MaxAttempts: 1, KeepFinished: 3600, MaxMessageBytes: queueLimit}))
				run(s)
			})
		}
	}
}

func (s *scene) must(_ any, err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *scene) connect(config client.Config) {
	config.URLs, config.APIKey, config.RetryTimeout = []string{s.node.URL}, s.node.APIKey, time.Minute
	c, err := client.New(config)
	s.must(c, err)
	s.Cleanup(c.Close)
	s.node.Client = c
}

func (s *scene) send(m client.Message, options ...client.SendOption) string {
	s.Helper()
	sent, err := s.node.Client.Send(s.Context(), s.q, m, options...)
	s.must(sent, err)
	return sent.MessageID
}

func (s *scene) sendBatch(messages []client.Message, options ...client.SendOption) (ids []string) {
	s.Helper()
	results, err := s.node.Client.SendBatch(s.Context(), s.q, messages, options...)
	s.must(results, err)
	for _, r := range results {
		s.must(r, r.Err)
		ids = append(ids, r.MessageID)
	}
	return ids
}

func (s *scene) traceparent(id string) string {
	s.Helper()
	m, err := s.node.Client.PeekOne(s.Context(), s.q, client.ByID(id))
	s.must(m, err)
	return m.Attributes["traceparent"].StringValue
}

// span returns the only span of an operation with this message ID.
func (s *scene) span(operation, id string) sdk.ReadOnlySpan {
	s.Helper()
	found := slices.DeleteFunc(s.recorder.Ended(), func(span sdk.ReadOnlySpan) bool {
		return span.Name() != operation+" "+s.q || attributes(span)["messaging.message.id"] != id
	})
	if len(found) != 1 {
		s.Fatalf("%d spans %q for message %q", len(found), operation, id)
	}
	return found[0]
}

func attributes(span sdk.ReadOnlySpan) map[string]string {
	all := map[string]string{}
	for _, a := range span.Attributes() {
		all[string(a.Key)] = a.Value.String()
	}
	return all
}

func traceFollowsJobs(s *scene) {
	own := map[string]client.Attribute{"customer": client.StringAttribute("ada")}
	followUp := make(chan string, 1)
	s.node.Work(s, s.q, client.WorkerOptions{}, func(ctx context.Context, d client.Delivery) error {
		if d.SetResult(trace.SpanContextFromContext(ctx).SpanID().String()); d.Body == "first" {
			d.Send(s.q, client.Message{Body: "second", Attributes: own})
		} else {
			followUp <- d.MessageID
		}
		return nil
	})
	state, err := trace.ParseTraceState("shop=1")
	s.must(state, err)
	request := trace.NewSpanContext(trace.SpanContextConfig{TraceID: trace.TraceID{1}, SpanID: trace.SpanID{2}, TraceFlags: trace.FlagsSampled, TraceState: state})
	sent, err := s.node.Client.Send(trace.ContextWithSpanContext(s.Context(), request), s.q, client.Message{Body: "first", Attributes: own})
	s.must(sent, err)
	first := s.node.Wait(s, s.q, sent.MessageID)
	s.must(first, first.Err())
	second := s.node.Wait(s, s.q, <-followUp)

	parent := request
	for _, want := range []struct {
		operation string
		kind      trace.SpanKind
		job       client.Peeked
	}{{"send", trace.SpanKindProducer, first}, {"process", trace.SpanKindConsumer, first}, {"process", trace.SpanKindConsumer, second}} {
		span := s.span(want.operation, want.job.MessageID)
		if !span.Parent().WithRemote(false).Equal(parent) || span.SpanKind() != want.kind || span.Status().Code != codes.Unset {
			s.Errorf("%s of %s: kind %v, status %v, parent %v, want %v", span.Name(), want.job.Body, span.SpanKind(), span.Status(), span.Parent(), parent)
		}
		if got := attributes(span); !maps.Equal(got, map[string]string{
			"messaging.system": "fastqueue", "messaging.operation.name": want.operation, "messaging.operation.type": want.operation,
			"messaging.destination.name": s.q, "messaging.message.id": want.job.MessageID,
		}) {
			s.Errorf("%s has the attributes %v", span.Name(), got)
		}
		if parent = span.SpanContext(); want.operation == "process" && want.job.Result != parent.SpanID().String() {
			s.Errorf("job %s ran in span %s, want %s", want.job.Body, want.job.Result, parent.SpanID())
		}
	}
	if len(own) != 1 || len(second.Attributes) != 3 || second.Attributes["customer"].StringValue != "ada" {
		s.Errorf("the caller has the attributes %v, and the follow-up job %v", own, second.Attributes)
	}
}

func batchHasOneSpan(s *scene) {
	messages := []client.Message{{Body: "a"}, {Body: "b"}}
	ids := s.sendBatch(messages)
	span := s.span("send", "")
	for i, id := range ids {
		if got := s.traceparent(id); !strings.Contains(got, span.SpanContext().SpanID().String()) || messages[i].Attributes != nil {
			s.Errorf("message %d has the traceparent %q, and the caller's one the attributes %v", i, got, messages[i].Attributes)
		}
	}
	if got := attributes(span); got["messaging.batch.message_count"] != "2" {
		s.Errorf("attributes %v", got)
	}
}

func failuresAreMarked(s *scene) {
	marked := func(span sdk.ReadOnlySpan, want string) {
		s.Helper()
		if got := attributes(span)["error.type"]; got != want || (span.Status().Code == codes.Error) != (want != "") {
			s.Errorf("%s: error.type %q with status %v, want %q", span.Name(), got, span.Status(), want)
		}
	}
	if _, err := s.node.Client.Send(s.Context(), "missing", client.Message{Body: "x"}); err == nil {
		s.Fatal("sent to a missing queue")
	}
	if _, err := s.node.Client.SendBatch(s.Context(), s.q, []client.Message{{Body: "x", Delay: time.Hour}, {Body: "x", Set: "missing"}}); err == nil {
		s.Fatal("sent to a missing set")
	}
	marked(s.recorder.Ended()[0], client.CodeQueueNotFound)
	marked(s.recorder.Ended()[1], client.CodeSetNotFound)

	later := s.send(client.Message{Body: "later"})
	s.node.Work(s, s.q, client.WorkerOptions{OnError: func(error) {}}, func(_ context.Context, d client.Delivery) error {
		switch d.Body {
		case "later":
			return client.RetryAfter(time.Hour, nil)
		case "panic":
			panic("broken")
		}
		return client.GiveUp(&fs.PathError{Err: errors.New("broken")})
	})
	for body, want := range map[string]string{"panic": "*client.PanicError", "give up": "*errors.errorString"} {
		marked(s.span("process", s.node.Wait(s, s.q, s.send(client.Message{Body: body})).MessageID), want)
	}
	marked(s.span("process", later), "")
}

func jobWithoutContextBeginsTrace(s *scene) {
	id := s.send(client.Message{Body: "x", Attributes: map[string]client.Attribute{"traceparent": client.StringAttribute("not valid")}})
	ctx, around := s.provider.Tracer("test").Start(s.Context(), "main")
	defer around.End()
	s.must(nil, s.node.Client.Work(ctx, s.q, client.WorkerOptions{Limit: 1}, func(context.Context, client.Delivery) error { return nil }))
	if parent := s.span("process", id).Parent(); parent.IsValid() || s.traceparent(id) != "not valid" {
		s.Errorf("the job has the parent %v and the traceparent %q", parent, s.traceparent(id))
	}
}

func ownKeyCanBeRepeated(s *scene) {
	m := client.Message{Body: "x"}
	send := func() []string {
		return append(s.sendBatch([]client.Message{m, m}, client.IdempotencyKey("batch")), s.send(m, client.IdempotencyKey("one")))
	}
	if first, second := send(), send(); !slices.Equal(first, second) || len(s.recorder.Ended()) != 4 {
		s.Errorf("sent %q and then %q, with %d spans", first, second, len(s.recorder.Ended()))
	}
}

func fullMessagesAreSent(s *scene) {
	ten := map[string]client.Attribute{}
	for i := range 10 {
		ten[strconv.Itoa(i)] = client.StringAttribute("x")
	}
	full := []client.Message{{Body: "x", Attributes: ten}, {Body: strings.Repeat("x", queueLimit)}}
	fits := client.Message{Body: strings.Repeat("x", queueLimit-len("traceparent")-55)}
	ids := s.sendBatch(append(full, fits))
	for i, id := range append(ids, s.send(full[0]), s.send(full[1]), s.send(fits)) {
		if got := s.traceparent(id); (got != "") != (i%3 == 2) {
			s.Errorf("message %d has the traceparent %q", i, got)
		}
	}
	s.node.Work(s, s.q, client.WorkerOptions{}, func(_ context.Context, d client.Delivery) error {
		if d.Body == "first" {
			d.Send(s.q, full[0])
			d.Send(s.q, full[1])
		}
		return nil
	})
	job := s.node.Wait(s, s.q, s.send(client.Message{Body: "first"}))
	s.must(job, job.Err())
}

func fullRequestsAreSent(s *scene) {
	s.q += "-large"
	s.must(s.node.Client.CreateQueue(s.Context(), s.q, client.QueueSettings{}))
	s.send(client.Message{Body: strings.Repeat("x", 1<<20)})
	half := client.Message{Body: strings.Repeat("x", 1<<19-50)}
	if ids := s.sendBatch([]client.Message{half, half}); s.traceparent(ids[0]) == "" || s.traceparent(ids[1]) != "" {
		s.Error("only the first message has room for a traceparent")
	}
}

func nilMeansGlobalProvider(s *scene) {
	otel.SetTracerProvider(s.provider)
	s.connect(client.Config{Tracer: otelfastqueue.NewTracer(nil)})
	id := s.send(client.Message{Body: "x"})
	if got := s.traceparent(id); !strings.Contains(got, s.span("send", id).SpanContext().SpanID().String()) {
		s.Errorf("traceparent %q", got)
	}
}
