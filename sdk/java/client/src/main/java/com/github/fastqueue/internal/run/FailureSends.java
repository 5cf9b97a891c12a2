package com.github.fastqueue.internal.run;

import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Text;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Sends the follow-up jobs that a handler adds between catching a failure or stop and throwing it
 * again, such as a refund. They are saved like a step, so a retry of the dead job can neither send
 * them again nor get past that failure. Threads can share this object.
 */
final class FailureSends {
  private record Raised(String name, List<OutgoingMessage> sentBefore) {}

  private static final String PREFIX = "fastqueue:after:";

  private final Flow flow;
  private final Map<Throwable, Raised> raised = new ConcurrentHashMap<>();

  FailureSends(Flow flow) {
    this.flow = flow;
  }

  /** Reports whether a record is one of these, for which no handler asks. */
  static boolean owns(Fields record) {
    return record.text("Name").startsWith(PREFIX);
  }

  /** Notes that the handler gets the error of a step, wait or call, and returns that error. */
  <T extends Throwable> T raise(String name, T error) {
    raised.put(error, new Raised(name, flow.job.followUps.list()));
    return error;
  }

  /** Call it with the error that has ended the handler. It ends the run if the save fails. */
  void save(Throwable error) {
    Raised cause =
        Causes.chain(error).stream()
            .filter(raised::containsKey)
            .findFirst()
            .map(raised::get)
            .orElse(null);
    if (cause == null) {
      return;
    }
    String name = Text.cut(PREFIX + cause.name(), Flow.MAX_NAME_BYTES);
    var sends = new ArrayList<>(flow.job.followUps.list());
    sends.removeAll(cause.sentBefore());
    if (sends.isEmpty() || flow.has(name)) {
      return;
    }
    Flow.End end = flow.job.host.save(flow.job, Map.of("Name", name), sends, false);
    if (end != null) {
      flow.end(end);
    }
  }
}
