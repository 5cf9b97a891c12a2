package com.github.fastqueue.internal.http;

import com.github.fastqueue.JobQueue;
import com.github.fastqueue.SendOptions;
import com.github.fastqueue.internal.codec.CheckedCodec;
import com.github.fastqueue.internal.codec.ValueFormat;
import java.util.Set;
import java.util.function.Consumer;

/** A queue with its client and the formats of its values. Each {@link JobQueue} has one. */
public final class QueueRef<I, O> {
  public final ApiClient api;
  public final ValueFormat<I> payloads;
  public final ValueFormat<O> results;

  private final String name;
  private final Set<String> handled;

  /** {@code handled} has the names of the client's queues that have a handler in this program. */
  public QueueRef(
      ApiClient api,
      String name,
      ValueFormat<I> payloads,
      ValueFormat<O> results,
      Set<String> handled) {
    this.api = api;
    this.name = name;
    this.payloads = payloads;
    this.results = results;
    this.handled = handled;
  }

  public String name() {
    return name;
  }

  public OutgoingMessage outgoing(I data, Consumer<SendOptions> options) {
    var message = new OutgoingMessage(payloads.encode(data), options);
    if (handled.contains(name) && payloads.codec() instanceof CheckedCodec) {
      payloads.decode(message.body); // only here is it known that the reader has the same codec
    }
    return message;
  }

  public String path() {
    return "/v1/queue/" + name;
  }

  @Override
  public String toString() {
    return "queue " + name;
  }
}
