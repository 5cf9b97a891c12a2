package com.github.fastqueue;

import java.util.Collections;
import java.util.List;

/**
 * Throws a recorded stop at a new wait or call, because a deploy may have removed the stopped one.
 *
 * <p>The deploy may instead have inserted the new wait just before the try block of the stopped
 * one. Cancelling the job would then skip its clean-up. So if the handler lets the stop pass and
 * has something to undo, the new wait begins after all.
 */
final class MovedStop {
  private final Flow flow;
  private volatile Ending skippedWait;

  MovedStop(Flow flow) {
    this.flow = flow;
  }

  /** Throws the job's unread stop in place of a wait, if that is safe. Needs the flow's lock. */
  void check(Ending wait, List<String> signalNames) {
    Fields stop =
        flow.waits.unreadEnds().stream()
            .filter(end -> end.text("Kind").equals("stop"))
            .findFirst()
            .orElse(null);
    if (stop == null || flow.stopped != null || flow.job.diedIn().isPresent()) {
      return;
    }
    boolean moves = flow.hasReached(stop);
    StepWarnings.unreadStop(flow.job, stop.text("Name"), wait.waitName(), moves);
    if (moves) {
      boolean isSameWait =
          stop.text("Ends").equals("signal")
              && !Collections.disjoint(signalNames, WaitRecords.names(stop));
      skippedWait = !isSameWait && flow.hasSavedWork() ? wait : null;
      flow.stopped = new Stopped(stop.text("Name"), stop.text("Value"), List.of());
      throw flow.stopped;
    }
  }

  /** Notes that the handler has asked for another step, wait or call. */
  void handled() {
    skippedWait = null;
  }

  void leftHandler() {
    Ending wait = skippedWait;
    if (wait != null) {
      StepWarnings.stopWithoutCleanUp(flow.job, wait.waitName());
      flow.end(new Flow.End(wait, null));
    }
  }
}
