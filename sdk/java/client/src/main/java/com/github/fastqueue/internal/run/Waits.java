package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.ChildResult;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Job;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Fields;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/** The waits and restarts of a job. Each finds the entry of its end, or ends the run. */
public final class Waits {
  private static final int MAX_NAMES = 16;

  private Waits() {}

  public static void sleep(Flow flow, String name, Duration delay, boolean isStoppable) {
    flow.locked(() -> {
      flow.enter("wait", name);
      return await(flow, "sleep", List.of(name), delay, isStoppable);
    });
  }

  public static <T> T signal(
      Flow flow, String name, ValueFormat<T> format, Duration timeout, boolean isStoppable) {
    Fields end =
        flow.locked(() -> {
          flow.enter("wait", name);
          return await(flow, "signal", List.of(name), timeout, isStoppable);
        });
    return value(flow, end, format);
  }

  public static <T> Job.Signal<T> anySignal(
      Flow flow, List<String> given, ValueFormat<T> format, Duration timeout, boolean isStoppable) {
    List<String> names = given == null ? List.of() : given.stream().distinct().toList();
    Fields end =
        flow.locked(() -> {
          flow.enter("wait", names.isEmpty() ? "waitAny" : names.get(0));
          if (names.isEmpty() || names.size() > MAX_NAMES) {
            throw flow.reject(
                "waitAny needs 1 to " + MAX_NAMES + " names, but has " + names.size());
          }
          names.forEach(name -> flow.checkName("each signal of waitAny", name));
          return await(flow, "signal", names, timeout, isStoppable);
        });
    return new Job.Signal<>(end.text("Name"), value(flow, end, format));
  }

  /** Returns what leaves the handler. */
  public static Error restart(Flow flow, Object data) {
    return flow.locked(() -> {
      flow.enter("restart", "restart");
      take(flow, "restart", List.of("restart"), List::of);
      flow.guard.checkNew("restart", "restart", false);
      var restart = new LinkedHashMap<String, Object>();
      restart.put("MessageBody", payload(flow, data));
      restart.put("UnreadSignals", flow.waits.unreadSignals());
      flow.called = flow.job.followUps.list();
      if (!flow.called.isEmpty()) {
        restart.put("Send", FollowUps.entries(flow.called));
      }
      List<String> sends = FollowUps.queues(flow.called);
      return endRun(
          flow,
          new Ending("ReturnMessage", Map.of("Restart", restart), sends, false, "job.restart"));
    });
  }

  /** Returns the next entry that has ended a wait, or null. Throws a stop. Needs the lock. */
  static Fields take(
      Flow flow, String kind, List<String> names, Supplier<List<ChildResult<?>>> resultsAtStop) {
    return read(flow, kind, flow.waits.take(kind, names, false), resultsAtStop);
  }

  private static Fields read(
      Flow flow, String kind, Fields end, Supplier<List<ChildResult<?>>> resultsAtStop) {
    if (end == null) {
      return null;
    }
    flow.logOrigin(kind.equals("call") ? kind : "wait", end);
    if (end.text("Kind").equals("signal")) {
      flow.lastSignal = end;
    }
    flow.guard.pass(end);
    if (!end.text("Kind").equals("stop")) {
      return end;
    }
    if (flow.awaitOthers()) {
      throw flow.leave(null);
    }
    flow.stopped = JOBS.newStopped(end.text("Name"), end.text("Value"), resultsAtStop.get());
    throw flow.failureSends.raise(end.text("Name"), flow.stopped);
  }

  /** Ends the run with a wait or a call, whose delay can be null. Needs the lock. */
  static Error begin(Flow flow, Map<String, Object> wait, Duration delay, boolean isStoppable) {
    List<String> sends = wait.get("Queue") instanceof String queue ? List.of(queue) : List.of();
    String what = (sends.isEmpty() ? "wait" : "call") + " \"" + wait.get("Name") + "\"";
    if (isStoppable) {
      wait.put("Stoppable", true);
    }
    var fields = new LinkedHashMap<String, Object>(Map.of("Wait", wait));
    if (delay != null) {
      fields.put("DelaySeconds", delay.isNegative() ? 0 : Checks.wholeSeconds("delay", delay));
    }
    return endRun(flow, new Ending("ReturnMessage", fields, sends, false, what));
  }

  /** Reports whether a wait for signals is the stopped one, to which a deploy has added names. */
  private static boolean extendsStoppedWait(Flow flow, List<String> names) {
    // The stop of a dead letter belongs to the handler of another queue.
    Fields stop = flow.job.diedIn().isEmpty() ? flow.waits.unreadStop() : null;
    return stop != null
        && stop.text("Ends").equals("signal")
        && names.containsAll(WaitRecords.names(stop))
        && flow.hasReached(stop);
  }

  private static Fields await(
      Flow flow, String kind, List<String> names, Duration delay, boolean isStoppable) {
    boolean takesStop = isStoppable && kind.equals("signal") && extendsStoppedWait(flow, names);
    Fields end = read(flow, kind, flow.waits.take(kind, names, takesStop), List::of);
    if (end != null) {
      return end;
    }
    String name = names.get(0);
    Map<String, Object> replayTime = flow.guard.replayTime();
    flow.guard.checkNew("wait", name, kind.equals("signal"));
    boolean suspends = delay == null || delay.compareTo(Duration.ZERO) > 0;
    if (kind.equals("signal") && suspends && !flow.job.followUps.list().isEmpty()) {
      throw flow.reject(
          Flow.label("wait", name)
              + " would begin with follow-up jobs, which job.send sends only when the job is done."
              + " To send them before the wait, call job.send inside a step."
              + " Otherwise, move it below the wait");
    }
    if (delay == null && kind.equals("sleep")) {
      throw flow.reject("wait \"" + name + "\" needs a delay");
    }
    flow.checkRoom("wait", name, delay == null ? 0 : 1);
    var wait = new LinkedHashMap<String, Object>(Map.of("Kind", kind, "Name", name));
    wait.putAll(replayTime);
    if (names.size() > 1) {
      wait.put("OtherNames", names.subList(1, names.size()));
    }
    throw begin(flow, wait, delay, isStoppable);
  }

  private static <T> T value(Flow flow, Fields end, ValueFormat<T> format) {
    if (end.text("Kind").equals("timeout")) {
      throw flow.failureSends.raise(end.text("Name"), JOBS.newSignalTimeout(end.text("Name")));
    }
    boolean isText = WaitRecords.isSentSignal(end) && flow.job.payloads.codec() == null;
    boolean takesText =
        format.type() instanceof Class<?> type && type.isAssignableFrom(String.class);
    return flow.decode(
        end, isText && takesText ? new ValueFormat<>("value", format.type(), null) : format);
  }

  /**
   * No compiler has checked the type, so this decodes the payload while the job has its old one.
   */
  private static String payload(Flow flow, Object data) {
    try {
      String body = new OutgoingMessage(flow.job.payloads.encode(data), o -> {}).body;
      flow.job.payloads.decode(body);
      return body;
    } catch (FastQueueException e) {
      throw flow.reject("job.restart cannot begin: " + e.getMessage());
    }
  }

  private static Error endRun(Flow flow, Ending ending) {
    flow.waitExit = flow.leave(new Flow.End(ending, null));
    flow.awaitSiblings();
    return flow.waitExit;
  }
}
