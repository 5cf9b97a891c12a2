package com.github.fastqueue.internal.run;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.Message;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Log;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Deque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;

/**
 * Compares the items of a replayed call with those that the call has sent. A HashSet, for example,
 * can have another order in each run, and every item must still get its own result.
 */
public final class CallItems {
  private static final int HASH_BYTES = 8;

  private CallItems() {}

  /** Returns the hash that a node stores for a child. */
  public static String hash(String body) {
    try {
      byte[] digest = MessageDigest.getInstance("SHA-256").digest(body.getBytes(UTF_8));
      return HexFormat.of().formatHex(digest, 0, HASH_BYTES);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("This JVM has no SHA-256.", e);
    }
  }

  /**
   * Returns the recorded position of each item. The list is empty if the items are not the recorded
   * ones, as with a timestamp in each payload. Results then go by position, unless an item could
   * get the result of another one, which ends the run.
   */
  static <I> List<Integer> match(
      Flow flow,
      Fields call,
      ValueFormat<I> format,
      Collection<Message<I>> items,
      boolean isStopped) {
    List<String> recorded = call.texts("Hashes");
    List<String> bodies = List.of();
    try {
      if (!recorded.isEmpty()) {
        bodies = items.stream().map(item -> format.encode(item.data())).toList();
      }
    } catch (RuntimeException e) {
      Log.debug(flow.job + " cannot compare the items of a call: " + Causes.message(e));
    }
    List<String> present = bodies.stream().map(CallItems::hash).toList();
    List<Integer> positions = positions(recorded, present);
    if (isStopped || present.isEmpty() || !positions.isEmpty()) {
      return positions;
    }
    if (hasShifted(recorded, present)
        || (hasOtherItems(call, bodies) && misplacesResult(flow, call, present))) {
      throw flow.reject(
          "the items of %s have changed since it began. To give each item its own result, save the list in a step"
              .formatted(Flow.label("call", call.text("Name"))));
    }
    return positions;
  }

  /** Reports whether the call has recorded its columns, and none of them is unchanged. */
  private static boolean hasOtherItems(Fields call, List<String> bodies) {
    return Json.untyped(call.text("Meta")) instanceof Map<?, ?> meta
        && meta.get("columns") instanceof List<?> columns
        && Collections.disjoint(columns, ItemColumns.digests(bodies));
  }

  /** A retry can correct the items that have failed, because those have no result yet. */
  private static boolean misplacesResult(Flow flow, Fields call, List<String> present) {
    List<String> recorded = call.texts("Hashes");
    boolean isRepeated = call.has("Voided") && recorded.size() == present.size();
    return flow.children(call.text("Name")).stream()
        .filter(end -> !end.optional("Value").orElse("null").equals("null"))
        .map(end -> end.count("Index"))
        .anyMatch(index -> !isRepeated || !recorded.get(index).equals(present.get(index)));
  }

  private static List<Integer> positions(List<String> recorded, List<String> present) {
    if (recorded.size() != present.size()) {
      return List.of();
    }
    var unmatched = new HashMap<String, Deque<Integer>>();
    for (int i = 0; i < recorded.size(); i++) {
      unmatched.computeIfAbsent(recorded.get(i), hash -> new ArrayDeque<>()).add(i);
    }
    var positions = new ArrayList<Integer>();
    for (String hash : present) {
      Deque<Integer> equal = unmatched.get(hash);
      if (equal == null || equal.isEmpty()) {
        return List.of();
      }
      positions.add(equal.remove());
    }
    return List.copyOf(positions);
  }

  /** From [a], the list [x, a] has shifted, and [a, x] and [a, a] have only grown. */
  private static boolean hasShifted(List<String> recorded, List<String> present) {
    var known = new HashSet<>(recorded);
    var displaced = new HashSet<String>();
    int shared = Math.min(recorded.size(), present.size());
    for (int i = 0; i < shared; i++) {
      if (!present.get(i).equals(recorded.get(i))) {
        if (known.contains(present.get(i))) {
          return true;
        }
        displaced.add(recorded.get(i));
      }
    }
    return present.stream().skip(shared).anyMatch(displaced::contains);
  }
}
