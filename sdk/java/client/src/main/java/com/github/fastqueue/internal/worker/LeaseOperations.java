package com.github.fastqueue.internal.worker;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.run.OutputBuffer;
import com.github.fastqueue.internal.stream.EventLoop;
import com.github.fastqueue.internal.stream.PendingWrites;
import com.github.fastqueue.internal.stream.StreamSession;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/**
 * Writes the renewals, heartbeats, deletes and returns for the jobs of one queue to the stream. The
 * callbacks run in the {@link EventLoop}.
 */
final class LeaseOperations {
  static final double SETTLE_TIME = 300; // seconds for a delete, a return or the save of a step

  private static final Set<String> GONE =
      Set.of("message_not_found", "receipt_superseded", "message_not_leased");

  final int visibility;

  /** The field with the name of the queue. */
  final String queue;

  private final StreamSession session;

  LeaseOperations(StreamSession session, String queue, int visibility) {
    this.session = session;
    this.queue = ",\"QueueName\":\"" + queue + "\"";
    this.visibility = visibility;
  }

  static boolean isJobGone(FastQueueException error) {
    return GONE.contains(error.code());
  }

  static boolean isGone(FastQueueException error) {
    return isJobGone(error) || error.code().equals("queue_not_found");
  }

  void settle(JobRun job, Ending ending, Consumer<FastQueueException> done) {
    write(
        job,
        ending.action(),
        ending.fields().isEmpty() ? "" : Json.more(ending.withUnreadSignals(job).fields()),
        job.output == null ? null : job.output.all(),
        Clock.now() + SETTLE_TIME,
        done);
  }

  /** The save of a step takes all output, because no replay writes that again. */
  void renew(
      JobRun job, Map<String, Object> more, double deadline, Consumer<FastQueueException> done) {
    OutputBuffer.Piece output = null;
    if (job.output != null) {
      output = more.containsKey("Step") ? job.output.all() : job.output.duePiece(Clock.now());
    }
    String fields = ",\"VisibilityTimeout\":" + visibility + Json.more(more);
    write(job, "RenewLease", fields, output, deadline, done);
  }

  /** The worker's name keeps it in the node's lists while it drains. */
  void heartbeat(List<Lease> leases, Consumer<Fields> done) {
    List<String> handles =
        leases.stream().map(lease -> lease.job.message.text("ReceiptHandle")).toList();
    String worker = leases.isEmpty() ? "" : Json.more(Map.of("Worker", WorkerRun.PROCESS));
    session.heartbeat(queue + worker + Json.more(Map.of("ReceiptHandles", handles)), done);
  }

  private void write(
      JobRun job,
      String action,
      String more,
      OutputBuffer.Piece output,
      double deadline,
      Consumer<FastQueueException> done) {
    String fields =
        queue + ",\"ReceiptHandle\":\"" + job.message.text("ReceiptHandle") + "\"" + more;
    if (output != null) {
      fields +=
          ",\"Output\":" + Json.write(Map.of("Offset", output.offset(), "Text", output.text()));
      Consumer<FastQueueException> confirm = error -> job.output.finish(output, error == null);
      done = confirm.andThen(done);
    }
    session.write(new PendingWrites.Write(job, action, fields, deadline, done));
  }
}
