package com.github.fastqueue.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/**
 * Runs the jobs of a queue in this method of a bean.
 *
 * <p>The method can have a parameter for the payload and one of the type {@link
 * com.github.fastqueue.Job}, in any order. Returning finishes the job, and the value is its result.
 * An exception fails the attempt. The start of the application creates a missing queue, which needs
 * the manage permission.
 *
 * <p><b>A job can run twice,</b> so write it so that this does no harm. The texts of this
 * annotation can have placeholders, such as {@code "${resize.concurrency:8}"}.
 *
 * <p>Beans of the type {@code Middleware} wrap the method in the order of {@code @Order}. Each
 * listener has its own connection and slots. To share slots, use a {@code Worker}.
 *
 * <p>The application's mapper reads the payload, unless you declare a {@code Codec} bean. A payload
 * never chooses a class, so use {@code JsonTypeInfo.Id.NAME} for subtypes.
 *
 * <p>In the threads of the method and its steps, but not in those of {@code @Async}:
 *
 * <ul>
 *   <li>An interrupt rolls back the open transactions. Later ones can commit although the job runs
 *       again, so call {@code job.check()} between a slow call and a transaction.
 *   <li>A rollback undoes each {@code job.send} inside its transaction. A {@code RetryTemplate}
 *       repeats such a send, unless each try has its own transaction.
 *   <li>If you call {@code setRollbackOnly()} and return, the job is done. Throw to get a retry.
 *   <li>If {@code afterCommit} throws, the retry repeats the committed writes.
 * </ul>
 */
@Documented
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.METHOD)
public @interface FastQueueListener {
  /**
   * The name of the queue. An application can have one listener for each queue.
   *
   * @return the name
   */
  String queue();

  /**
   * How many jobs of the queue this process runs at a time. Default: one job, or two batches.
   *
   * @return a number of 1 or more
   */
  String concurrency() default "";

  /**
   * Passes up to this many jobs to one call. The method then takes a {@code List} of payloads, a
   * {@code List<Job>} or both, and returns nothing or a list with a result or exception for each. A
   * {@code @Transactional} batch has one transaction, which commits if you return exceptions.
   *
   * @return a number from 1 to 1,000
   */
  String batchSize() default "";

  /**
   * How long the first job waits for its batch to fill. Default: {@code "500ms"}.
   *
   * @return a duration with its unit, up to a minute
   */
  String batchWait() default "";

  /**
   * Whether each batch has the jobs of only one group. Jobs without a group form their own batches.
   *
   * @return true to keep the groups apart
   */
  boolean byGroup() default false;

  /**
   * Whether beans of the type {@code Middleware} wrap this listener. They cannot wrap a batch.
   *
   * @return false to run without them
   */
  boolean middleware() default true;

  /**
   * The time after which a job is interrupted and its attempt fails. By default, there is no limit.
   *
   * @return a duration with its unit, such as {@code "90s"} or {@code "5m"}
   */
  String timeLimit() default "";

  /**
   * Has no effect, because each listener creates its queue if that is missing.
   *
   * @return any value
   */
  boolean create() default false;

  /**
   * Whether payloads and results are plain text instead of JSON. Both are then strings.
   *
   * @return true for plain text
   */
  boolean text() default false;
}
