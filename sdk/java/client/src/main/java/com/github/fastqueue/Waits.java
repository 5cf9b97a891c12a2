package com.github.fastqueue;

import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The waits and calls of a job. Each finds the entries of its end, or ends the run. */
final class Waits {
  private static final int MAX_CHILDREN = 500;

  private Waits() {}

  static void sleep(Flow flow, String name, Duration delay) {
    await(flow, "sleep", name, delay);
  }

  static <T> T signal(Flow flow, String name, Format<T> format, Duration timeout) {
    Fields end = await(flow, "signal", name, timeout);
    if (end.text("Kind").equals("timeout")) {
      throw new SignalTimeout(name);
    }
    return flow.decode(end, format);
  }

  static <I, O> List<ChildResult<O>> call(
      Flow flow, String name, JobQueue<I, O> to, Collection<Message<I>> messages) {
    return flow.locked(
        () -> {
          if (flow.enter("call", name) != null) {
            return flow.children(name).stream()
                .sorted(Comparator.comparing(end -> end.count("Index")))
                .map(end -> result(flow, end, to.results))
                .toList();
          }
          List<Outgoing> children;
          try {
            children = children(flow.job, to, messages);
          } catch (FastQueueException e) {
            throw flow.reject("call \"" + name + "\" cannot begin: " + e.getMessage());
          }
          if (children.isEmpty()) {
            if (hadCall(flow.job, name)) {
              String problem = "call \"" + name + "\" has no items, but had some before the retry";
              throw flow.reject(problem + ". Compute the items in a step");
            }
            return List.of();
          }
          flow.checkRoom("call", name, 1 + children.size() - flow.children(name).size());
          flow.called = children;
          var wait =
              Map.of(
                  "Kind",
                  "call",
                  "Name",
                  name,
                  "Queue",
                  to.name(),
                  "Children",
                  children.stream().map(Outgoing::fields).toList());
          throw begin(flow, Map.of("Wait", wait), List.of(to.name()), "call \"" + name + "\"");
        });
  }

  /** Returns the positions of the signals that no wait of a finished run has taken, from 1. */
  static List<Integer> takeUnreadSignals(Job job) {
    Flow flow = job.usedFlow();
    List<Fields> entries = job.message.list("Steps");
    var positions = new ArrayList<Integer>();
    for (int position = entries.size(); position > 0; position--) { // waits leave the newest ones
      Fields entry = entries.get(position - 1);
      boolean isSignal = entry.text("Kind").equals("signal");
      if (entry.has("Voided") || !(isSignal || entry.text("Kind").equals("timeout"))) {
        continue;
      }
      String name = entry.text("Name");
      boolean isLeft = flow == null || flow.locked(() -> flow.takeWait("signal", name)) != null;
      if (isLeft && isSignal) {
        positions.add(position);
      }
    }
    return positions;
  }

  private static boolean hadCall(Job job, String name) {
    return job.message.list("Steps").stream()
        .anyMatch(entry -> entry.text("Kind").equals("call") && entry.text("Name").equals(name));
  }

  private static Fields await(Flow flow, String kind, String name, Duration delay) {
    return flow.locked(
        () -> {
          flow.enter("wait", name);
          Fields end = flow.takeWait(kind, name);
          if (end != null) {
            return end;
          }
          var fields =
              new LinkedHashMap<String, Object>(Map.of("Wait", Map.of("Kind", kind, "Name", name)));
          if (delay != null) {
            fields.put(
                "DelaySeconds", delay.isNegative() ? 0 : Checks.wholeSeconds("delay", delay));
          } else if (kind.equals("sleep")) {
            throw flow.reject("wait \"" + name + "\" needs a delay");
          }
          flow.checkRoom("wait", name, delay == null ? 0 : 1);
          throw begin(flow, fields, List.of(), "wait \"" + name + "\"");
        });
  }

  private static Error begin(
      Flow flow, Map<String, Object> fields, List<String> sends, String what) {
    return flow.leave(new Flow.End(new Ending("ReturnMessage", fields, sends, false, what), null));
  }

  private static <O> ChildResult<O> result(Flow flow, Fields end, Format<O> format) {
    return end.optional("Error").isEmpty()
        ? new ChildResult<>(flow.decode(end, format), null)
        : new ChildResult<>(
            null,
            new ChildFailed(
                end.text("Name"), end.count("Index"), end.text("MessageId"), end.text("Error")));
  }

  private static <I> List<Outgoing> children(
      Job job, JobQueue<I, ?> to, Collection<Message<I>> messages) {
    List<Outgoing> children =
        messages.stream().map(m -> to.outgoing(m.data(), m.options()).to(to)).toList();
    long bytes = children.stream().mapToLong(Outgoing::size).sum();
    if (children.size() > MAX_CHILDREN || bytes > Outgoing.MAX_BYTES) {
      throw Errors.invalid(
          "It has "
              + children.size()
              + " children with "
              + bytes
              + " bytes, and the limits are "
              + MAX_CHILDREN
              + " and 1 MiB. Split it into several calls.");
    }
    for (Outgoing child : children) {
      if (child.option("MessageDeduplicationId") != null || child.option("IfExists") != null) {
        throw Errors.invalid("A child takes neither key nor ifExists.");
      }
      JobSet.noteFollowUp(job, child);
    }
    job.settings.tracing.inject(children);
    return children;
  }
}
