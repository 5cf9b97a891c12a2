package com.github.fastqueue;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** The jobs of one queue that a {@link DeployCheck} replays. */
final class JobSample {
  private static final int PAGE_SIZE = 1000;
  private static final int MAX_DELAYED_PAGES = 100;
  private static final int MAX_OTHER_PAGES = 10;

  private final JobQueue<?, ?> queue;
  private final int size;

  // Both hold IDs by the place that the jobs have got to.
  private final Map<String, List<String>> waiting = new LinkedHashMap<>();
  private final Map<String, List<String>> others = new LinkedHashMap<>();
  private int begun;

  JobSample(JobQueue<?, ?> queue, int size) {
    this.queue = queue;
    this.size = size;
    scan("delayed", MAX_DELAYED_PAGES);
    scan("leased", MAX_OTHER_PAGES);
    scan("ready", MAX_OTHER_PAGES);
  }

  /** Returns how many open jobs with a wait or a record the search has seen. */
  int begun() {
    return begun;
  }

  List<String> ids() {
    List<String> ids = inTurns(waiting);
    ids.addAll(inTurns(others));
    return ids;
  }

  /** Returns a job with its records, unless it has gone on and needs no replay any more. */
  Optional<Fields> read(String id) {
    try {
      return Optional.of(peek(Map.of("MessageId", id)).list("Messages").get(0))
          .filter(job -> !JobStatus.of(job).hasEnded());
    } catch (FastQueueException.NotFound e) {
      return Optional.empty();
    }
  }

  private void scan(String state, int maxPages) {
    var fields = new HashMap<String, Object>();
    fields.put("Filter", Map.of("State", state));
    fields.put("MaxNumberOfMessages", PAGE_SIZE);
    for (int i = 0; i < maxPages; i++) {
      Fields page = peek(fields);
      page.list("Messages").forEach(this::add);
      // Most queues have no steps, so a long backlog is read only if some job has begun any.
      boolean isPlainBacklog = begun == 0 && !state.equals("delayed");
      if (!page.has("Next") || isPlainBacklog) {
        return;
      }
      fields.put("After", page.text("Next"));
    }
  }

  /** Jobs with as many records are probably at the same step. */
  private void add(Fields job) {
    Optional<String> wait = job.part("Waiting").map(Replay::describe);
    if (wait.isEmpty() && job.count("StepCount") == 0) {
      return;
    }
    begun++;
    Map<String, List<String>> places = wait.isPresent() ? waiting : others;
    String place = wait.orElse(job.text("StepCount"));
    List<String> ids = places.computeIfAbsent(place, unused -> new ArrayList<>());
    if (ids.size() < size) {
      ids.add(job.text("MessageId"));
    }
  }

  /** Takes a job from each place in turn, so that the sample has the rare ones. */
  private List<String> inTurns(Map<String, List<String>> places) {
    List<String> taken = new ArrayList<>();
    for (int turn = 0; turn < size; turn++) {
      for (List<String> ids : places.values()) {
        if (turn < ids.size() && taken.size() < size) {
          taken.add(ids.get(turn));
        }
      }
    }
    return taken;
  }

  private Fields peek(Map<String, Object> fields) {
    var body = new HashMap<>(fields);
    body.put("Action", "PeekMessage");
    return queue.client.api.call(
        new Request("POST", queue.path(), body, Request.Effect.NONE, "Messages"));
  }
}
