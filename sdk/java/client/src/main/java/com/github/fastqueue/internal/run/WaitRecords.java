package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.util.Fields;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/** The records that have ended waits, and that a run has not taken. Threads can share them. */
public final class WaitRecords {
  private final List<Fields> entries;

  // Both hold indexes of entries: the signals by name, and the sleeps, timeouts and stops.
  private final Map<String, Deque<Integer>> signals = new HashMap<>();
  private final Deque<Integer> ends = new ArrayDeque<>();
  private int stop = -1; // the index of the stop record

  WaitRecords(List<Fields> entries) {
    this.entries = entries;
    for (int i = 0; i < entries.size(); i++) {
      Fields entry = entries.get(i);
      if (entry.has("Voided")) {
        continue;
      }
      String name = entry.text("Name");
      switch (entry.text("Kind")) {
        case "signal" -> signals.computeIfAbsent(name, _ -> new ArrayDeque<>()).add(i);
        case "sleep", "timeout" -> ends.add(i);
        case "stop" -> {
          stop = i;
          ends.add(i);
        }
        default -> {}
      }
    }
  }

  /** Reports whether a record is the payload of a send with IfExists.SIGNAL. */
  static boolean isSentSignal(Fields entry) {
    return entry.text("Kind").equals("signal") && entry.has("Sent");
  }

  /** Returns all names of a wait, or of the record of its end. */
  public static List<String> names(Fields wait) {
    return Stream.concat(Stream.of(wait.text("Name")), wait.texts("OtherNames").stream()).toList();
  }

  /** Returns the oldest record that ends a wait, or null. With takesStop, any stop does. */
  synchronized Fields take(String kind, List<String> names, boolean takesStop) {
    Deque<Integer> oldest = kind.equals("signal") ? oldestSignals(names) : null;
    for (Integer index : ends) {
      if (oldest != null && oldest.element() < index) {
        break;
      }
      if ((takesStop && index == stop) || isEndOf(entries.get(index), kind, names)) {
        ends.remove(index);
        return entries.get(index);
      }
    }
    return oldest == null ? null : entries.get(oldest.remove());
  }

  /** Returns the job's stop unless a wait has taken it, or null. */
  synchronized Fields unreadStop() {
    return stop >= 0 && ends.contains(stop) ? entries.get(stop) : null;
  }

  /** Returns the sleeps, timeouts and stops that no wait has taken, oldest first. */
  synchronized List<Fields> unreadEnds() {
    return ends.stream().map(entries::get).toList();
  }

  synchronized boolean isUnread(Fields signal) {
    return signals.get(signal.text("Name")).contains(entries.indexOf(signal));
  }

  /** Returns the positions of the signals that no wait has taken, from 1. */
  synchronized List<Integer> unreadSignals() {
    return signals.values().stream().flatMap(Deque::stream).map(i -> i + 1).sorted().toList();
  }

  private Deque<Integer> oldestSignals(List<String> names) {
    return names.stream()
        .map(signals::get)
        .filter(left -> left != null && !left.isEmpty())
        .min(Comparator.comparing(Deque::element))
        .orElse(null);
  }

  private static boolean isEndOf(Fields end, String kind, List<String> names) {
    String ended =
        switch (end.text("Kind")) {
          case "stop" -> end.text("Ends");
          case "timeout" -> "signal";
          default -> "sleep";
        };
    boolean hasSameNames = names.size() > 1 && Set.copyOf(names).equals(Set.copyOf(names(end)));
    return ended.equals(kind) && (end.text("Name").equals(names.get(0)) || hasSameNames);
  }
}
