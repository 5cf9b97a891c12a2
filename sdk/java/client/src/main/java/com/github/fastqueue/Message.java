package com.github.fastqueue;

import java.util.Collection;
import java.util.List;
import java.util.function.Consumer;

/**
 * A payload with options of its own.
 *
 * @param <I> the type of the payload
 * @param data the payload
 * @param options sets its options
 */
public record Message<I>(I data, Consumer<SendOptions> options) {
  /** Creates a message without options. */
  public Message(I data) {
    this(data, o -> {});
  }

  static <I> List<Message<I>> all(Collection<? extends I> items, Consumer<SendOptions> options) {
    return items.stream().map(item -> new Message<I>(item, options)).toList();
  }
}
