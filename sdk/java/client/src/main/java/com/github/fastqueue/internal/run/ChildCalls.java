package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.ChildCallOptions;
import com.github.fastqueue.ChildResult;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Message;
import com.github.fastqueue.StepOptions;
import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/** The calls of child jobs. Each finds the entries of its children, or ends the run. */
public final class ChildCalls {
  /** What the handler has set in {@link ChildCallOptions}. */
  public record Options(
      boolean isStoppable, boolean isSingle, Duration timeout, RollbackOptions rollback) {}

  private static final int MAX_CHILDREN = 500;
  private static final String TOO_LARGE = "result_too_large";

  private ChildCalls() {}

  public static <I, O> List<ChildResult<O>> call(
      Flow flow, String name, QueueRef<I, O> to, Collection<Message<I>> messages, Options options) {
    flow.rollback.declare(name, options.rollback());
    boolean commits =
        options.rollback().commits || (name != null && name.equals(flow.rollback.commit));
    if (commits && flow.recordedCall(name) == null && messages.isEmpty()) {
      flow.job.view.step(
          name, () -> {}, StepOptions::commit); // the cluster takes no call without children
      return List.of();
    }
    return flow.locked(() -> {
      boolean hasEnded = flow.enter("call", name) != null;
      Waits.take(
          flow,
          "call",
          List.of(name),
          () -> hasEnded ? List.copyOf(results(flow, name, to, messages, true)) : List.of());
      if (hasEnded) {
        return results(flow, name, to, messages, false);
      }
      Fields recorded = flow.recordedCall(name);
      if (recorded != null) {
        CallItems.match(flow, recorded, to.payloads, messages, false);
      }
      flow.checkTimeout("call", name, options.timeout());
      List<OutgoingMessage> children;
      try {
        children = children(flow, to, messages);
      } catch (FastQueueException e) {
        throw flow.reject("call \"" + name + "\" cannot begin: " + e.getMessage());
      }
      if (children.isEmpty()) {
        if (recorded != null) {
          String problem = "call \"" + name + "\" has no items, but had some before the retry";
          throw flow.reject(problem + ". Compute the items in a step");
        }
        return List.of();
      }
      var wait = new LinkedHashMap<String, Object>(flow.guard.replayTime());
      wait.putAll(Map.of("Kind", "call", "Name", name, "Queue", to.name()));
      flow.guard.checkWork("call", name);
      options.rollback().prepare(flow, "call", name);
      if (recorded == null) { // a repeated call reuses its entries
        int records = 1 + flow.rollback.missing(name, options.rollback());
        flow.checkRoom("call", name, records + children.size() - flow.children(name).size());
      }
      throw begin(flow, wait, children, options);
    });
  }

  private static Error begin(
      Flow flow, Map<String, Object> wait, List<OutgoingMessage> children, Options options) {
    flow.called = children;
    flow.callOptions = options.rollback();
    wait.put("Children", children.stream().map(OutgoingMessage::fields).toList());
    if (!options.isSingle()) {
      List<String> bodies = children.stream().map(child -> child.body).toList();
      wait.put("Meta", Json.write(Map.of("columns", ItemColumns.digests(bodies))));
    }
    if (flow.job.host.canPostpone()) {
      wait.put("Postpone", true);
    }
    options.rollback().addTo(wait);
    return Waits.begin(flow, wait, options.timeout(), options.isStoppable());
  }

  /** After a stop, neither changed items nor an unreadable result may prevent the clean-up. */
  private static <I, O> List<ChildResult<O>> results(
      Flow flow,
      String name,
      QueueRef<I, O> to,
      Collection<Message<I>> messages,
      boolean isStopped) {
    List<Integer> positions =
        CallItems.match(flow, flow.recordedCall(name), to.payloads, messages, isStopped);
    List<Fields> ends =
        flow.children(name).stream()
            .sorted(Comparator.comparingInt(end -> end.count("Index")))
            .toList();
    boolean lacksRoom = ends.stream().anyMatch(end -> end.text("Error").equals(TOO_LARGE));
    String roomAdvice = lacksRoom ? StepLimits.resultTooLarge(flow.job) : "";
    boolean isMatched = positions.size() == ends.size();
    boolean isTechnical =
        ends.stream().allMatch(end -> end.text("Error").isEmpty() || end.flag("Technical"));
    var results = new ArrayList<ChildResult<O>>();
    for (int i = 0; i < ends.size(); i++) {
      Fields end = ends.get(isMatched ? positions.get(i) : i);
      String reason = end.text("Error");
      if (reason.isEmpty()) {
        try {
          O value =
              isStopped
                  ? UnsavedValue.decode("The result", end.text("Value"), to.results)
                  : flow.decode(end, to.results);
          results.add(JOBS.newChildResult(value, null));
        } catch (FastQueueException e) {
          reason = "invalid_result: " + e.getMessage();
        }
      }
      if (!reason.isEmpty()) {
        int index = isMatched ? i : end.count("Index");
        String advice = reason.equals(TOO_LARGE) ? roomAdvice : "";
        var failure = JOBS.newChildFailed(name, index, end.text("MessageId"), reason, advice);
        JOBS.setTechnical(failure, isTechnical);
        results.add(JOBS.newChildResult(null, flow.failureSends.raise(name, failure)));
      }
    }
    return List.copyOf(results);
  }

  private static <I> List<OutgoingMessage> children(
      Flow flow, QueueRef<I, ?> to, Collection<Message<I>> messages) {
    List<OutgoingMessage> children =
        messages.stream().map(m -> to.outgoing(m.data(), m.options()).to(to)).toList();
    long bytes = children.stream().mapToLong(OutgoingMessage::size).sum();
    if (children.size() > MAX_CHILDREN || bytes > OutgoingMessage.MAX_BYTES) {
      int calls = Math.max(2, (children.size() + MAX_CHILDREN - 1) / MAX_CHILDREN);
      String remedy =
          flow.hasRoom(calls + children.size())
              ? "Split it into several calls"
              : "All calls of a job share "
                  + StepLimits.maxEntries(flow.job)
                  + " entries. "
                  + StepLimits.FEWER_CHILDREN;
      throw Errors.invalid(
          "It has "
              + children.size()
              + " children with "
              + bytes
              + " bytes, and the limits are "
              + MAX_CHILDREN
              + " and 1 MiB. "
              + remedy
              + ".");
    }
    for (OutgoingMessage child : children) {
      if (child.option("MessageDeduplicationId") != null || child.option("IfExists") != null) {
        throw Errors.invalid("A child takes neither key nor ifExists.");
      }
      JOBS.noteFollowUp(flow.job.view, child);
    }
    flow.job.settings.tracing.inject(children);
    return children;
  }
}
