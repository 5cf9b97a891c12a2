package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.FakeResponses;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Records the sends and signals of a client instead of making them, for a test without a node.
 * Until {@link #close}, the client's other requests throw.
 */
public final class Recording implements AutoCloseable {
  /**
   * A recorded signal.
   *
   * @param job the key of its job, or else the ID
   * @param name the name of the signal
   * @param value as plain JSON, or null
   */
  public record Signal(String job, String name, Object value) {}

  private final ApiClient api;
  private final List<Request> requests = new CopyOnWriteArrayList<>();

  /** Begins to record the calls of all threads that use the client or its queues. */
  public Recording(FastQueue client) {
    api = client.api;
    api.recording = this::add;
  }

  /** Returns the payloads that were sent to a queue, as its handler would get them. */
  public <I> List<I> sends(JobQueue<I, ?> queue) {
    return bodies(queue).stream()
        .flatMap(body -> body.list("Entries").stream())
        .map(entry -> queue.ref.payloads.decode(entry.text("MessageBody")))
        .toList();
  }

  /** Returns the signals to the jobs of a queue. */
  public List<Signal> signals(JobQueue<?, ?> queue) {
    return bodies(queue).stream()
        .filter(body -> body.text("Action").equals("SignalMessage"))
        .map(body ->
            new Signal(
                body.optional("MessageDeduplicationId").orElse(body.text("MessageId")),
                body.text("Name"),
                Json.untyped(body.text("Value"))))
        .toList();
  }

  /** Lets the client make requests again. */
  @Override
  public void close() {
    api.recording = null;
  }

  private Fields add(Request request) {
    String action = request.bodyFields().text("Action");
    if (!action.equals("SendMessageBatch") && !action.equals("SignalMessage")) {
      throw Errors.invalid("A Recording takes only sends and signals. For more, use a TestNode.");
    }
    requests.add(request);
    return FakeResponses.success(request);
  }

  private List<Fields> bodies(JobQueue<?, ?> queue) {
    return requests.stream()
        .filter(one -> one.path().equals(queue.ref.path()))
        .map(Request::bodyFields)
        .toList();
  }
}
