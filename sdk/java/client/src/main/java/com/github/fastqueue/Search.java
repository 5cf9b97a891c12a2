package com.github.fastqueue;

import com.github.fastqueue.internal.codec.UnsavedValue;
import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Log;
import java.util.Collections;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Finds jobs in several queues: by a filter, by a key or an ID, or as the members of a set. */
final class Search {
  private static final Pattern ID = Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");

  private Search() {}

  static Stream<FoundJob<Object>> jobs(ApiClient api, Consumer<JobFilter> filter) {
    return matches(api, JobFilter.query(filter)).map(Search::untyped);
  }

  static JobCounts count(ApiClient api, Consumer<JobFilter> filter) {
    var queues = new TreeMap<String, Map<JobStatus.State, Long>>();
    long total = 0;
    List<Fields> pages =
        api.pages("/v1/jobs?count=true&" + JobFilter.query(filter), "counts").toList();
    for (Fields page : pages) {
      Fields counts = page.part("counts").orElseThrow();
      for (String queue : counts.names()) {
        Fields states = counts.part(queue).orElseThrow();
        var sums = queues.computeIfAbsent(queue, _ -> new EnumMap<>(JobStatus.State.class));
        for (String state : states.names()) {
          sums.merge(JobStatus.state(state), states.number(state), Long::sum);
          total += states.number(state);
        }
      }
    }
    boolean hasMore = pages.get(pages.size() - 1).flag("more");
    return new JobCounts(Collections.unmodifiableMap(queues), total, hasMore);
  }

  static List<FoundJob<Object>> find(ApiClient api, String key, String group) {
    var jobs = new LinkedHashMap<String, FoundJob<Object>>();
    Consumer<Fields> add =
        job -> jobs.put(job.text("Queue") + " " + job.text("MessageId"), untyped(job));
    String query = "key=" + Request.escape(Checks.shortText("key", key));
    matches(api, group == null ? query : query + "&group=" + Request.escape(group)).forEach(add);
    if (ID.matcher(key).matches()) { // many keys are UUIDs, too
      try {
        matches(api, "id=" + key).forEach(add);
      } catch (FastQueueException.Invalid e) {
        Log.debug(key + " can be no ID: " + e.getMessage());
      }
    }
    return List.copyOf(jobs.values());
  }

  static <O> Stream<FoundJob<O>> members(ApiClient api, String set, JobQueue<?, O> queue) {
    Function<String, O> result = text -> UnsavedValue.decode("A result", text, queue.ref.results);
    return ended(api, f -> f.set(set).queue(queue.name()))
        .map(job -> found(job, queue.ref.payloads::untyped, result));
  }

  static Stream<FoundJob<Object>> members(ApiClient api, String set) {
    return ended(api, f -> f.set(set)).map(Search::untyped);
  }

  /** Leaves out dead letters, which their set has counted as dead, whatever happens later. */
  private static Stream<Fields> ended(ApiClient api, Consumer<JobFilter> members) {
    return Stream.concat(
            matches(api, JobFilter.query(members.andThen(JobFilter::finished))),
            matches(api, JobFilter.query(members.andThen(f -> f.state(JobStatus.State.DEAD)))))
        .filter(job -> job.optional("DeadLetterQueueSource").isEmpty());
  }

  private static Stream<Fields> matches(ApiClient api, String query) {
    return api.items("/v1/jobs?" + query, "jobs");
  }

  private static FoundJob<Object> untyped(Fields job) {
    return found(job, Json::untyped, Json::untyped);
  }

  private static <O> FoundJob<O> found(
      Fields job, Function<String, Object> data, Function<String, O> result) {
    JobStatus status = JobStatus.of(job);
    return new FoundJob<>(
        job.text("Queue"),
        status,
        job.optional("MessageDeduplicationId"),
        job.optional("MessageGroupId"),
        data.apply(job.text("Body")),
        status.state() == JobStatus.State.DONE ? result.apply(job.text("Result")) : null);
  }
}
