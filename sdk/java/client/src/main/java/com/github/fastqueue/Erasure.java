package com.github.fastqueue;

import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Fields;
import java.util.HashMap;
import java.util.List;

/**
 * What {@link FastQueue#erase} has deleted.
 *
 * @param jobs the number of open and finished jobs
 * @param schedules the number of customer schedules
 */
public record Erasure(long jobs, long schedules) {
  /**
   * Something that an erasure could not delete.
   *
   * @param queue the name of its queue
   * @param id the ID of the job or the name of the schedule, or empty for a whole queue
   * @param reason why it stays, and what you can do
   */
  public record Kept(String queue, String id, String reason) {}

  /** Erases a group, in all queues if the prefix is null. */
  static Erasure run(FastQueue client, String group, String prefix) {
    Checks.shortText("group", group);
    client.checkNoTransaction();
    List<Fields> pages = client.api.pages(after -> request(group, prefix, after)).toList();
    var erased =
        new Erasure(
            pages.stream().mapToLong(page -> page.number("jobs")).sum(),
            pages.stream().mapToLong(page -> page.number("schedules")).sum());
    List<Kept> kept =
        pages.stream()
            .flatMap(page -> page.list("kept").stream())
            .map(one -> new Kept(one.text("queue"), one.text("id"), one.text("reason")))
            .distinct()
            .toList();
    if (!kept.isEmpty()) {
      throw new FastQueueException.ErasureIncomplete(erased, kept);
    }
    return erased;
  }

  private static Request request(String group, String prefix, String after) {
    var body = new HashMap<String, String>();
    body.put("group", group);
    body.put("prefix", prefix);
    body.put("after", after);
    return new Request("POST", "/v1/erasures", body, Request.Effect.REPEATABLE, "jobs");
  }
}
