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
    Fields stop = unreadStop();
    if (stop != null) {
      boolean canSkipCleanUp = !isSameWait(stop, signalNames) && flow.hasSavedWork();
      move(stop, wait.waitName(), canSkipCleanUp ? wait : null);
    }
  }

  /**
   * Like {@link #check}, before a wait takes a signal. A moved stop leaves no record at its wait,
   * so a signal that came during the clean-up would otherwise ship a refunded order in the next
   * run.
   */
  void checkBeforeSignal(List<String> names) {
    Fields stop = unreadStop();
    Fields signal = stop == null ? null : flow.waits.signalAfterStop(names);
    if (signal != null && (isSameWait(stop, names) || !flow.hasReached(signal, stop))) {
      move(stop, "wait \"" + names.get(0) + "\"", null);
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

  private Fields unreadStop() {
    return flow.stopped == null && flow.job.diedIn().isEmpty() ? flow.waits.unreadStop() : null;
  }

  private void move(Fields stop, String what, Ending skipped) {
    boolean moves = flow.hasReached(stop, stop);
    StepWarnings.unreadStop(flow.job, stop.text("Name"), what, moves);
    if (moves) {
      skippedWait = skipped;
      flow.stopped = new Stopped(stop.text("Name"), stop.text("Value"), List.of());
      throw flow.stopped;
    }
  }

  private static boolean isSameWait(Fields stop, List<String> names) {
    return stop.text("Ends").equals("signal")
        && !Collections.disjoint(names, WaitRecords.names(stop));
  }
}
