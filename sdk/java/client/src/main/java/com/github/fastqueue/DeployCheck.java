package com.github.fastqueue;

import com.github.fastqueue.internal.http.QueueRef;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.worker.WorkerRun;
import java.util.Optional;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/**
 * Tells you before a deploy whether your handlers still fit the jobs that have begun.
 *
 * <p>It replays a sample of those jobs. No step runs, but <b>the code outside steps does.</b> Run
 * it in a process of its own: until {@link #close}, all clients of the JVM drop their writes, and
 * no worker starts.
 *
 * <p>It does not notice a queue whose handler you have removed. A job with steps in parallel
 * threads can fail wrongly, if one thread reaches its wait before another reaches its saved step.
 */
public final class DeployCheck implements AutoCloseable {
  private static final AtomicInteger OPEN_CHECKS = new AtomicInteger();
  private static final int MAX_FAILURES = 5; // for each queue, because each can take seconds

  private final Consumer<String> report;
  private boolean isClosed;

  /** Begins to drop writes. The check passes each line of its report to {@code report}. */
  public DeployCheck(Consumer<String> report) {
    this.report = line -> report.accept(Log.escape(line));
    OPEN_CHECKS.incrementAndGet();
  }

  /** Reports whether a check is open in this JVM, so that your code can skip its own effects. */
  public static boolean isActive() {
    return OPEN_CHECKS.get() > 0;
  }

  /**
   * Replays jobs with the handlers of a worker, which needs no start. It needs the receive
   * permission, and returns false if the code would break a job.
   *
   * @param sample how many waiting jobs of each queue to replay, and how many other open ones. The
   *     node adds jobs until each wait has one
   */
  public boolean passes(Worker worker, int sample) {
    Checks.range("The sample", sample, 1, 100_000);
    if (isClosed) {
      throw Errors.invalid("The check is closed, so a replay could write. Create another one.");
    }
    boolean hasPassed = true;
    for (WorkerRun.Assignment assignment : worker.assignments) {
      hasPassed &= passes(assignment, sample);
    }
    return hasPassed;
  }

  /** Lets clients write again, and workers start. */
  @Override
  public void close() {
    if (!isClosed) {
      isClosed = true;
      OPEN_CHECKS.decrementAndGet();
    }
  }

  private boolean passes(WorkerRun.Assignment assignment, int size) {
    QueueRef<?, ?> queue = assignment.queue();
    Fields details;
    try {
      details = queue.api.queueDetails(queue.name());
    } catch (FastQueueException.NotFound e) {
      report.accept(queue.name() + ": the cluster has no such queue yet.");
      return true;
    }
    var sample = new JobSample(queue, size);
    int checked = 0;
    int failed = 0;
    for (String id : sample.ids()) {
      Optional<Fields> job = sample.read(id);
      if (job.isEmpty()) {
        continue;
      }
      checked++;
      String subject = queue.name() + ": job " + id + " ";
      try {
        Optional<String> problem = Replay.problem(assignment, details, job.get());
        problem.ifPresent(text -> report.accept(subject + text));
        failed += problem.isPresent() ? 1 : 0;
      } catch (TimeoutException e) {
        report.accept(subject + e.getMessage());
        failed++;
        break; // each other job of the queue may take as long
      }
      if (failed == MAX_FAILURES) {
        break;
      }
    }
    report.accept(
        "%s: checked %s of %s jobs that have begun, and %s failed."
            .formatted(queue.name(), checked, sample.begun(), failed));
    return failed == 0;
  }
}
