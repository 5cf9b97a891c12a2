package com.github.fastqueue;

import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.util.Fields;
import java.time.Instant;
import java.util.Optional;

/**
 * A schedule of {@link JobQueue#scheduleFor}, as it was at that moment.
 *
 * @param id its ID in the queue
 * @param cron its expression
 * @param timeZone the name of its time zone
 * @param group the group of its jobs
 * @param data the payload as plain JSON, or as a string if it is text
 * @param next the next planned time
 * @param last the last planned time
 * @param error the error code if the last job could not be sent
 */
public record CustomerSchedule(
    String id,
    String cron,
    String timeZone,
    Optional<String> group,
    Object data,
    Optional<Instant> next,
    Optional<Instant> last,
    Optional<String> error) {
  static CustomerSchedule of(Fields schedule, ValueFormat<?> payloads) {
    Fields message = schedule.part("message").orElseThrow();
    return new CustomerSchedule(
        schedule.text("id"),
        schedule.text("cron"),
        schedule.text("time_zone"),
        message.optional("MessageGroupId"),
        payloads.untyped(message.text("MessageBody")),
        schedule.time("next"),
        schedule.time("last"),
        schedule.optional("error"));
  }
}
