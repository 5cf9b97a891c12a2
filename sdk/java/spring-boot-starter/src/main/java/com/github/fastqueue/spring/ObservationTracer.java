package com.github.fastqueue.spring;

import com.github.fastqueue.Job;
import com.github.fastqueue.Tracer;
import io.micrometer.observation.Observation;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.observation.transport.Kind;
import io.micrometer.observation.transport.ReceiverContext;
import io.micrometer.observation.transport.SenderContext;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** Records observations, from which Micrometer makes timers and spans. */
final class ObservationTracer implements Tracer {
  private final Supplier<ObservationRegistry> registry;
  private final Consumer<Map<String, String>> currentTrace;

  ObservationTracer(
      Supplier<ObservationRegistry> registry, Consumer<Map<String, String>> currentTrace) {
    this.registry = registry;
    this.currentTrace = currentTrace;
  }

  @Override
  public Span send(String queue, int count, Map<String, String> carrier) {
    var context = new SenderContext<Map<String, String>>(Map::put, Kind.PRODUCER);
    context.setCarrier(carrier);
    Observation observation = operation("send", queue, context);
    if (count > 1) {
      observation.highCardinalityKeyValue("messaging.batch.message_count", String.valueOf(count));
    }
    return begin(observation, queue);
  }

  @Override
  public Span process(Job job) {
    var context = new ReceiverContext<Job>((j, name) -> j.attributes().get(name), Kind.CONSUMER);
    context.setCarrier(job);
    Observation observation = operation("process", job.queue(), context);
    return begin(
        observation.highCardinalityKeyValue("messaging.message.id", job.id()), job.queue());
  }

  @Override
  public Span step(Job job, String name) {
    return begin(
        Observation.createNotStarted("fastqueue.step", registry.get())
            .contextualName("step " + name)
            .highCardinalityKeyValue("fastqueue.step.name", name),
        job.queue());
  }

  @Override
  public void inject(Map<String, String> carrier) {
    currentTrace.accept(carrier);
  }

  private Observation operation(String name, String queue, Observation.Context context) {
    return Observation.createNotStarted("fastqueue." + name, () -> context, registry.get())
        .contextualName(name + " " + queue)
        .lowCardinalityKeyValue("messaging.operation.name", name)
        .lowCardinalityKeyValue("messaging.operation.type", name);
  }

  private static Span begin(Observation observation, String queue) {
    Observation.Scope scope =
        observation
            .lowCardinalityKeyValue("messaging.system", "fastqueue")
            .lowCardinalityKeyValue("messaging.destination.name", queue)
            .start()
            .openScope();
    return error -> {
      if (error != null) {
        observation.error(error);
      }
      scope.close();
      observation.stop();
    };
  }
}
