package com.github.fastqueue;

import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Json;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;
import java.util.function.Consumer;

/**
 * The conditions of a search, all of which a job must meet. Null and empty values are refused,
 * because ignoring one would show the jobs of other customers.
 */
public final class JobFilter {
  private final Map<String, Object> fields = new LinkedHashMap<>(Map.of("State", "any"));
  private final Map<String, String> attributes = new LinkedHashMap<>();
  private String prefixParameter = "";
  private String queueParameter = "";

  private JobFilter() {}

  /** The beginning of the names of the queues, such as "shop.". Default: all queues. */
  public JobFilter prefix(String prefix) {
    prefixParameter = "&prefix=" + Request.escape(Checks.notEmpty("prefix", prefix));
    return this;
  }

  /** The name of the only queue to search, instead of a prefix. */
  public JobFilter queue(String name) {
    queueParameter = "&queue=" + Checks.name("queue", name);
    return this;
  }

  /** The group of the job. */
  public JobFilter group(String group) {
    return put("MessageGroupId", "group", group);
  }

  /** Adds an attribute. A queue that has it in {@link QueueSettings#labels} needs no scan. */
  public JobFilter attribute(String name, String value) {
    attributes.put(
        Checks.notEmpty("name of an attribute", name), Checks.notEmpty("attribute " + name, value));
    fields.put("Attributes", attributes);
    return this;
  }

  /** The state of the job. Default: all states, including those of finished jobs. */
  public JobFilter state(JobStatus.State state) {
    return put("State", "state", state == null ? null : state.name().toLowerCase(Locale.ROOT));
  }

  /** Selects the jobs that are ready, delayed, leased or dead, instead of one state. */
  public JobFilter open() {
    return put("State", "state", "open");
  }

  /** Selects the jobs that are done, cancelled or expired, instead of one state. */
  public JobFilter finished() {
    return put("State", "state", "finished");
  }

  /** A part of the payload as it is stored, with the same upper and lower case. */
  public JobFilter text(String text) {
    return put("Text", "text", text);
  }

  /** The beginning of the newest error. */
  public JobFilter error(String error) {
    return put("Error", "error", error);
  }

  /** The name of the set that the job has joined. */
  public JobFilter set(String set) {
    return put("Set", "set", set);
  }

  /** The job was sent at this time or later. */
  public JobFilter sentAfter(Instant time) {
    return put("SentAfter", "time of sentAfter", time);
  }

  /** The job was sent before this time. */
  public JobFilter sentBefore(Instant time) {
    return put("SentBefore", "time of sentBefore", time);
  }

  /** Returns the query parameters of a search. */
  static String query(Consumer<JobFilter> conditions) {
    var filter = new JobFilter();
    conditions.accept(filter);
    String json = Json.write(filter.fields);
    return "filter=" + Request.escape(json) + filter.prefixParameter + filter.queueParameter;
  }

  private JobFilter put(String field, String what, Object value) {
    fields.put(field, Checks.notEmpty(what, value == null ? null : value.toString()));
    return this;
  }
}
