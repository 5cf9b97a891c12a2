package com.github.fastqueue;

import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds jobs in several queues: by a key or an ID, or as the members of a set. */
final class Search {
  private static final Pattern ID = Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");
  private static final List<String> ENDED = List.of("finished", "dead");
  private static final int QUEUES_PER_PAGE = 100;

  private Search() {}

  static List<FoundJob<Object>> find(Api api, String key, String group) {
    var jobs = new LinkedHashMap<String, FoundJob<Object>>();
    String query = "key=" + Request.escape(Checks.shortText("key", key));
    find(api, group == null ? query : query + "&group=" + Request.escape(group), jobs);
    if (ID.matcher(key).matches()) { // many keys are UUIDs, too
      try {
        find(api, "id=" + key, jobs);
      } catch (FastQueueException.Invalid e) {
        Log.debug(key + " can be no ID: " + e.getMessage());
      }
    }
    return List.copyOf(jobs.values());
  }

  static <O> Stream<FoundJob<O>> members(Api api, String set, JobQueue<?, O> queue) {
    Function<String, Object> data = queue.payloads.codec() == null ? text -> text : Json::untyped;
    return ENDED.stream()
        .flatMap(state -> members(api, set, queue.name(), state))
        .map(
            job ->
                found(
                    queue.name(),
                    job,
                    data,
                    text -> UnsavedValue.decode("A result", text, queue.results)));
  }

  /** A set does not record the queues of its members. */
  static Stream<FoundJob<Object>> members(Api api, String set) {
    var jobs = new ArrayList<FoundJob<Object>>();
    FastQueueException forbidden = null;
    for (Fields queue : queues(api)) {
      String name = queue.text("name");
      try {
        ENDED.stream()
            .filter(state -> queue.number(state) > 0)
            .flatMap(state -> members(api, set, name, state))
            .forEach(job -> jobs.add(found(name, job, Json::untyped, Json::untyped)));
      } catch (FastQueueException e) {
        if (e.is("forbidden")) {
          forbidden = e;
        } else if (!e.is("queue_not_found")) {
          throw e;
        }
      }
    }
    if (jobs.isEmpty() && forbidden != null) {
      throw forbidden;
    }
    return jobs.stream();
  }

  /** The set has counted a dead letter as dead, whatever happens to it later. */
  private static Stream<Fields> members(Api api, String set, String queue, String state) {
    Function<String, Fields> read =
        after -> {
          var body =
              new LinkedHashMap<String, Object>(
                  Map.of("Action", "PeekMessage", "Filter", Map.of("Set", set, "State", state)));
          body.put("After", after);
          return api.call(
              new Request("POST", "/v1/queue/" + queue, body, Request.Effect.NONE, "Messages"));
        };
    return Stream.iterate(
            read.apply(null),
            Objects::nonNull,
            page -> page.optional("Next").map(read).orElse(null))
        .flatMap(page -> page.list("Messages").stream())
        .filter(job -> job.optional("DeadLetterQueueSource").isEmpty());
  }

  private static List<Fields> queues(Api api) {
    var all = new ArrayList<Fields>();
    for (String after = ""; ; after = "&after=" + all.get(all.size() - 1).text("name")) {
      List<Fields> page =
          api.call(
                  Request.get("/v1/queues?details=true&limit=" + QUEUES_PER_PAGE + after, "queues"))
              .list("queues");
      all.addAll(page);
      if (page.size() < QUEUES_PER_PAGE) {
        return all;
      }
    }
  }

  private static void find(Api api, String query, Map<String, FoundJob<Object>> jobs) {
    String after = "";
    do {
      Fields page = api.call(Request.get("/v1/jobs?" + query + after, "jobs"));
      for (Fields job : page.list("jobs")) {
        jobs.put(
            job.text("Queue") + " " + job.text("MessageId"),
            found(job.text("Queue"), job, Json::untyped, Json::untyped));
      }
      after = page.optional("next").map(next -> "&after=" + Request.escape(next)).orElse("");
    } while (!after.isEmpty());
  }

  private static <O> FoundJob<O> found(
      String queue, Fields job, Function<String, Object> data, Function<String, O> result) {
    JobStatus status = JobStatus.of(job);
    return new FoundJob<>(
        queue,
        status,
        job.optional("MessageDeduplicationId"),
        job.optional("MessageGroupId"),
        data.apply(job.text("Body")),
        status.state() == JobStatus.State.DONE ? result.apply(job.text("Result")) : null);
  }
}
