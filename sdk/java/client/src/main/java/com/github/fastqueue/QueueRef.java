package com.github.fastqueue;

import java.util.Set;
import java.util.function.Consumer;

/** A queue with its client and the formats of its values. Each {@link JobQueue} has one. */
final class QueueRef<I, O> {
  final Api api;
  final Format<I> payloads;
  final Format<O> results;

  private final String name;
  private final Set<String> handled;

  /** {@code handled} has the names of the client's queues that have a handler in this program. */
  QueueRef(Api api, String name, Format<I> payloads, Format<O> results, Set<String> handled) {
    this.api = api;
    this.name = name;
    this.payloads = payloads;
    this.results = results;
    this.handled = handled;
  }

  String name() {
    return name;
  }

  Outgoing outgoing(I data, Consumer<SendOptions> options) {
    var message = new Outgoing(payloads.encode(data), options);
    if (handled.contains(name) && payloads.codec() instanceof CheckedCodec) {
      payloads.decode(message.body); // only here is it known that the reader has the same codec
    }
    return message;
  }

  String path() {
    return "/v1/queue/" + name;
  }

  @Override
  public String toString() {
    return "queue " + name;
  }
}
