package com.github.fastqueue;

import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.github.fastqueue.FastQueueException.NotFound;
import io.opentelemetry.api.trace.StatusCode;
import io.opentelemetry.sdk.testing.junit5.OpenTelemetryExtension;
import io.opentelemetry.sdk.trace.data.SpanData;
import java.time.Duration;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;

@ExtendWith(FastQueueExtension.class)
class TracingTest {
  @RegisterExtension
  static final OpenTelemetryExtension TELEMETRY = OpenTelemetryExtension.create();

  private FastQueue client;

  @BeforeEach
  void connect(TestNode node) {
    var tracer = new OpenTelemetryTracer(TELEMETRY.getOpenTelemetry());
    client = FastQueue.create(o -> o.url(node.url()).apiKey(node.apiKey()).tracer(tracer));
  }

  @Test
  void traceLeadsThroughStepsAndFollowUps() {
    var first = client.textQueue("first").create();
    var second = client.textQueue("second").create();
    first.send("a");
    new Worker()
        .untilEmpty()
        .add(second, (text, job) -> text)
        .add(
            first,
            Handler.of((text, job) -> job.send(second, job.step("load", String.class, () -> text))))
        .run();
    assertEquals(span("send first").getSpanId(), span("process first").getParentSpanId());
    assertEquals(span("process first").getSpanId(), span("step load").getParentSpanId());
    assertEquals(span("process first").getSpanId(), span("process second").getParentSpanId());
  }

  @Test
  void failureIsAnErrorAndAWaitIsNot() {
    var waiting = client.textQueue("waiting").create();
    waiting.send("a");
    drain(waiting, Handler.of((text, job) -> job.wait("pause", Duration.ofHours(1))));
    assertThrows(NotFound.class, () -> client.textQueue("missing").send("a"));
    assertEquals(StatusCode.UNSET, span("process waiting").getStatus().getStatusCode());
    assertEquals("queue_not_found", span("send missing").getStatus().getDescription());
  }

  private static SpanData span(String name) {
    return TELEMETRY.getSpans().stream()
        .filter(span -> span.getName().equals(name))
        .findFirst()
        .orElseThrow();
  }
}
