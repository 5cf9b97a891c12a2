package com.github.fastqueue.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Sends a job to the queue of this {@link FastQueueListener} at planned times.
 *
 * <p>Each start creates or updates the schedule, which needs the right {@code manage}. The cluster
 * sends each job once, however many processes run. It skips a time while the previous job has not
 * ended. A listener that takes a {@code Job} gets its time from {@link
 * com.github.fastqueue.Job#planned}.
 *
 * <p><b>The schedule outlives this annotation,</b> until a sync pauses it. To delete it, start once
 * with the expression {@code "-"}. All texts can have placeholders.
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface FastQueueSchedule {
  /**
   * The planned times: the five fields of crontab, the six fields of Spring if the seconds are 0,
   * or a name such as {@code "@daily"}. Six fields cannot have {@code W}, {@code #}, a last day of
   * the week, or days of the week together with a day of the month.
   *
   * @return the expression, or {@code "-"} to delete the schedule
   */
  String cron();

  /**
   * The time zone. Unlike with {@code @Scheduled}, the default is UTC, because the processes that
   * share a schedule can have different zones.
   *
   * @return a name such as {@code "Europe/Berlin"}
   */
  String zone() default "UTC";

  /**
   * The name of the schedule, which is unique in the cluster. The default is that of the queue.
   *
   * @return the name
   */
  String name() default "";

  /**
   * The payload of each job. It must fit the parameter of the listener.
   *
   * @return JSON, or plain text for a listener with {@code text}
   */
  String payload() default "{}";
}
