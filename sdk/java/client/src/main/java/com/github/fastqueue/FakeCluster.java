package com.github.fastqueue;

import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.run.CallItems;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.FailureReason;
import com.github.fastqueue.internal.run.Flow;
import com.github.fastqueue.internal.run.JobHost;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.run.RollbackOptions;
import com.github.fastqueue.internal.run.WaitRecords;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Stands in for the cluster in a {@link TestRun}. It stops each run after its first save, so that
 * the handler replays.
 */
final class FakeCluster implements JobHost {
  private final int maxAttempts;
  private final ValueFormat<Object> values;
  private final List<Job.Signal<Object>> signals;
  private final Map<String, List<?>> ends;
  private final List<Map<String, Object>> entries = new CopyOnWriteArrayList<>();
  private final Map<Object, Map<String, Object>> tries = new ConcurrentHashMap<>();
  private final List<String> progress = new CopyOnWriteArrayList<>();
  private final StringBuilder output = new StringBuilder();
  private int savedOutput; // its length at the newest record, after which a replay writes again
  private final List<OutgoingMessage> children = new ArrayList<>();
  private final List<OutgoingMessage> sent = new CopyOnWriteArrayList<>();
  private String stopAt; // null without a stop, or once it is recorded
  private String stopReason;
  private boolean isStopPending;
  private boolean hasRestartedWithStop;
  private volatile boolean hasNewEntries; // in this run, apart from compensations and commits

  // Steps can run in threads, so the methods that they call are synchronized.
  private final Map<String, OutgoingMessage> held = new LinkedHashMap<>(); // the compensations
  private String commit; // null unless one has begun
  private boolean isCommitted;
  private boolean stopsAtStep;
  private Stopped stop; // null until the stop has arrived

  FakeCluster(
      int maxAttempts, Codec codec, List<Job.Signal<Object>> signals, Map<String, List<?>> ends) {
    this.maxAttempts = maxAttempts;
    this.values = new ValueFormat<>("value", Object.class, codec);
    this.ends = ends;
    this.signals = new ArrayList<>(signals);
  }

  @Override
  public int maxAttempts() {
    return maxAttempts;
  }

  @Override
  public boolean isStopping(JobRun job) {
    return hasNewEntries() && job.usedFlow().hasLoneStep(); // a failing step must not run twice
  }

  @Override
  public synchronized Flow.End save(
      JobRun job, Map<String, Object> step, List<OutgoingMessage> sends, boolean isUnexpected) {
    sent.addAll(sends);
    var outcome = new HashMap<>(step);
    outcome.remove("Parallel"); // the code of a test never changes between its runs
    add("step", (String) step.get("Name"), outcome);
    tries.remove(step.get("Name"));
    if (step.containsKey("NoEffect")) {
      commit = null;
      entries.stream()
          .filter(entry -> entry.get("Kind").equals("commit"))
          .forEach(entry -> entry.put("Voided", Instant.now().toString()));
    }
    isCommitted |= step.get("Name").equals(commit);
    return null;
  }

  @Override
  public synchronized Flow.End saveOptions(
      JobRun job, Map<String, Object> counter, RollbackOptions options) {
    int known = entries.size();
    Flow.End refusal = hold(job, (String) counter.get("Name"), options);
    copyReplayTime(Fields.of(counter), known);
    return refusal == null ? saveTry(job, counter, false) : refusal;
  }

  @Override
  public synchronized void reached(JobRun job, String step) {
    if (stopsAtStep && step.equals(stopAt)) {
      receiveStop();
    }
    if (stop != null && canRollBack()) {
      job.flow().end(Flow.End.ROLLBACK);
    }
  }

  @Override
  public Flow.End saveTry(JobRun job, Map<String, Object> counter, boolean isUnexpected) {
    tries.put(counter.get("Name"), counter);
    return null;
  }

  @Override
  public void progressed(String text) {
    progress.add(text);
  }

  @Override
  public synchronized void wrote(JobRun job, String text) {
    output.append(text);
  }

  List<Map<String, Object>> beginRun() {
    hasNewEntries = false;
    output.setLength(savedOutput);
    return entries;
  }

  List<Map<String, Object>> tries() {
    return List.copyOf(tries.values());
  }

  boolean hasNewEntries() {
    return hasNewEntries;
  }

  void stopAt(String name, String reason, boolean isStep) {
    stopAt = name;
    stopsAtStep = isStep;
    stopReason = Objects.requireNonNullElse(reason, "");
  }

  void endWait(Fields request, Flow flow) {
    Fields wait = request.part("Wait").orElseThrow();
    String kind = wait.text("Kind");
    String name = wait.text("Name");
    List<String> names = WaitRecords.names(wait);
    int known = entries.size();
    if (!stopsAtStep && stopAt != null && names.contains(stopAt)) {
      receiveStop();
    }
    checkStop();
    if (kind.equals("call") && flow.callOptions.isUsed()) {
      Flow.End refusal = hold(flow.job, name, flow.callOptions);
      if (refusal != null) {
        throw refusal.error() instanceof GiveUp invalid ? invalid : stop;
      }
    }
    if (wait.flag("Stoppable") && swallowsStop(name)) {
      throw new GiveUp(
              "stop_swallowed: the job has got its stop at \"%s\", but repeats that wait"
                  .formatted(name))
          .fromLibrary();
    }
    boolean cleansUp = kind.equals("call") && cleansUp(flow.called.get(0).queue.name());
    if (isStopPending && wait.flag("Stoppable") && !cleansUp) {
      recordStop(kind, names);
    } else if (kind.equals("sleep")) {
      add("sleep", name, Map.of());
    } else if (kind.equals("call")) {
      endCall(name, wait.text("Meta"), flow.called, request.has("DelaySeconds"));
    } else {
      endSignalWait(names);
    }
    copyReplayTime(wait, known);
  }

  /** Throws what keeps the job from being done, or from a restart. */
  void checkCommitted() {
    checkStop();
    if (!held.isEmpty() && !isCommitted) {
      String reason = "not_committed: the job holds compensations. Give its last step commit()";
      throw new GiveUp(reason).fromLibrary();
    }
  }

  boolean stopsRestart() {
    return (!stopsAtStep && "restart".equals(stopAt)) || (isStopPending && hasRestartedWithStop);
  }

  /** Returns false if a stop takes the place of the restart. */
  boolean restart(List<OutgoingMessage> followUps) {
    if (stopsRestart()) {
      receiveStop();
      checkStop();
      recordStop("restart", List.of("restart"));
      return false;
    }
    checkCommitted();
    held.clear();
    commit = null;
    isCommitted = false;
    hasRestartedWithStop = isStopPending;
    sent.addAll(followUps);
    savedOutput = output.length();
    entries.clear();
    tries.clear();
    return true;
  }

  /** Returns the result of a run that the cluster has ended because of the stop. */
  <O> TestRun.Result<O> stopped(JobRun job) {
    return failed(job, stop);
  }

  <O> TestRun.Result<O> failed(JobRun job, Throwable error) {
    if (commit != null && !isCommitted && Causes.decision(error) instanceof GiveUp) {
      return result(
          null, new GiveUp("commit_unknown: " + FailureReason.describe(error)), List.of());
    }
    boolean failureRollsBack = Ending.isHandlersFailure(job, error) && Ending.isDecided(job, error);
    if (canRollBack() && (stop != null || failureRollsBack)) {
      sent.addAll(held.values());
      add(
          "rollback",
          "",
          Map.of("Error", stop != null ? stopReason : FailureReason.describe(error)));
    }
    return result(null, error, List.of());
  }

  <O> TestRun.Result<O> result(O result, Throwable error, List<OutgoingMessage> followUps) {
    return new TestRun.Result<>(
        result,
        Optional.ofNullable(error),
        List.copyOf(progress),
        Stream.concat(sent.stream(), followUps.stream()).map(TestRun.Sent::of).toList(),
        entries.stream()
            .map(Fields::of)
            .map(StepEntry::of)
            .filter(entry -> !isCommitted || !entry.kind().equals("compensation"))
            .toList(),
        children.stream().map(TestRun.Sent::of).toList(),
        output.toString());
  }

  /** Saves the options of a step or call. Returns null, or how the run must end instead. */
  private Flow.End hold(JobRun job, String name, RollbackOptions options) {
    if (name.equals(commit) || held.containsKey(name)) {
      return null;
    }
    if (commit != null || job.diedIn().isPresent()) {
      String place = commit != null ? "after the commit \"" + commit + "\"" : "in a dead letter";
      return Flow.End.invalid("\"" + name + "\" cannot have onRollback or commit " + place);
    }
    if (stop != null) {
      return Flow.End.ROLLBACK;
    }
    OutgoingMessage next = options.compensation;
    if (next != null) {
      held.put(name, next);
      add("compensation", name, Map.of("Queue", next.queue.name(), "Value", next.body));
    }
    if (options.commits) {
      commit = name;
      add("commit", name, Map.of());
    }
    return null;
  }

  /** Gives the entries from a position on the time of the request that has caused them. */
  private void copyReplayTime(Fields request, int from) {
    for (Map<String, Object> entry : entries.subList(from, entries.size())) {
      entry.put("ReplayMs", request.number("ReplayMs"));
    }
  }

  private boolean swallowsStop(String name) {
    return entries.stream()
        .filter(entry -> entry.get("Name").equals(name))
        .map(entry -> entry.get("Kind"))
        .dropWhile(kind -> !kind.equals("stop"))
        .anyMatch(kind -> kind.equals("sleep") || kind.equals("timeout"));
  }

  /**
   * No stop ends the first call after a failure, nor further calls before the next wait to queues
   * that were new then.
   */
  private boolean cleansUp(String queue) {
    boolean cleansUp = false;
    boolean isKnown = false;
    boolean wasKnown = false;
    for (Map<String, Object> entry : entries) {
      Object kind = entry.get("Kind");
      if (entry.containsKey("Error") || kind.equals("timeout")) {
        cleansUp = true;
        wasKnown = isKnown;
      } else if (kind.equals("sleep")
          || kind.equals("signal")
          || (kind.equals("call") && wasKnown)) {
        cleansUp = false;
      }
      isKnown |= kind.equals("call") && queue.equals(entry.get("Queue"));
    }
    return cleansUp;
  }

  private boolean canRollBack() {
    return !held.isEmpty() && commit == null;
  }

  private void receiveStop() {
    isStopPending = true;
    stop = new Stopped(stopAt, stopReason, List.of());
  }

  private void checkStop() {
    if (stop != null && canRollBack()) {
      throw stop;
    }
  }

  private void recordStop(String kind, List<String> names) {
    List<String> others = names.subList(1, names.size());
    add("stop", names.get(0), Map.of("Ends", kind, "Value", stopReason, "OtherNames", others));
    stopAt = null;
    isStopPending = false;
  }

  private void endSignalWait(List<String> names) {
    for (int i = 0; i < signals.size(); i++) {
      if (names.contains(signals.get(i).name())) {
        Job.Signal<Object> signal = signals.remove(i);
        if (TestRun.TIMEOUT.equals(signal.value())) {
          break;
        }
        add("signal", signal.name(), value(values, signal.value()));
        entries.get(entries.size() - 1).put("Awaited", true);
        return;
      }
    }
    add("timeout", names.get(0), Map.of("OtherNames", names.subList(1, names.size())));
  }

  private void endCall(String name, String meta, List<OutgoingMessage> called, boolean hasTimeout) {
    List<?> given = ends.getOrDefault(name, List.of());
    if (given.size() != called.size()) {
      throw Errors.invalid(
          "The call \""
              + name
              + "\" has "
              + called.size()
              + " children. Give a result or an exception for each with TestRun.children.");
    }
    if (!hasTimeout && given.stream().anyMatch(TestRun.TIMEOUT::equals)) {
      throw Errors.invalid("The call \"" + name + "\" has no timeout, so no child can time out.");
    }
    children.addAll(called);
    QueueRef<?, ?> queue = called.get(0).queue;
    List<String> ids =
        IntStream.range(0, called.size())
            .mapToObj(i -> new UUID(1, (long) entries.size() + i).toString())
            .toList();
    List<String> hashes = called.stream().map(child -> CallItems.hash(child.body)).toList();
    add(
        "call",
        name,
        Map.of("Queue", queue.name(), "Children", ids, "Hashes", hashes, "Meta", meta));
    for (int i = 0; i < ids.size(); i++) {
      var end = new HashMap<String, Object>(Map.of("Index", i, "MessageId", ids.get(i)));
      if (TestRun.TIMEOUT.equals(given.get(i))) {
        end.put("Error", "timeout");
      } else if (given.get(i) instanceof Throwable error) {
        end.put("Error", "dead: " + Causes.message(error));
        end.put("Technical", !GiveUp.isFromUser(error));
      } else {
        end.putAll(value(queue.results, given.get(i)));
      }
      add("child", name, end);
      if (name.equals(commit) && end.containsKey("Error")) {
        throw new GiveUp(new ChildFailed(name, i, ids.get(i), (String) end.get("Error"), ""));
      }
    }
    isCommitted |= name.equals(commit);
  }

  private static Map<String, Object> value(ValueFormat<?> format, Object value) {
    return value == null ? Map.of() : Map.of("Value", format.encode(value));
  }

  private void add(String kind, String name, Map<String, Object> fields) {
    var entry = new HashMap<>(fields);
    entry.putAll(Map.of("Kind", kind, "Name", name, "Time", Instant.now().toString()));
    entries.forEach(older -> older.remove("Awaited"));
    entries.add(entry);
    if (!kind.equals("compensation") && !kind.equals("commit")) {
      hasNewEntries = true;
      savedOutput = output.length();
    }
  }
}
