package com.github.fastqueue;

/** Warns of likely mistakes in a handler, once for each queue, kind of mistake and step. */
final class StepWarnings {
  private static final String KEEP_WAITS =
      "Before you rename or remove a wait, check that no job is in it."
          + " With onRollback, a stop does not depend on the handler's waits";

  private StepWarnings() {}

  static void tooManyAttempts(Job job, String name, int attempts, int maxAttempts) {
    String text =
        "step \"%s\" has %s attempts, but the queue's max_attempts ends it after %s."
            + " Raise that setting";
    warn(job, "attempts", name, text.formatted(name, attempts, maxAttempts));
  }

  static void changedItems(Job job, String name, String text) {
    warn(job, "items", name, text);
  }

  /** A correct program can get it, so it comes once for a queue, whatever its calls are named. */
  static void changedOrder(Job job, String name) {
    String text =
        "call \"%s\" has its items in another order than in an earlier run,"
            + " and its results follow the new order. A step that is named by position"
            + " can then repeat or skip an item, so sort the items";
    warn(job, "order", "", text.formatted(name));
  }

  /** Warns if a step, wait or call takes a record that the handler of another queue has saved. */
  static void checkOrigin(Job job, String noun, Fields entry) {
    String origin = entry.text("SavedIn");
    if (!origin.isEmpty() && !origin.equals(job.queue())) {
      String name = entry.text("Name");
      String text =
          "%s \"%s\" takes a record that was saved in the queue %s."
              + " If it should run here, give it another name";
      warn(job, "foreign", name, text.formatted(noun, name, origin));
    }
  }

  static void secondWait(Job job, String what, String first) {
    String text =
        "%s does not begin, because %s has already ended this run."
            + " Waits and calls happen one after another, and cannot race."
            + " To wait for one of several signals, use job.waitAny";
    warn(job, "second wait", what, text.formatted(what, first));
  }

  static void unsentFollowUps(Job job, String what) {
    String text =
        " begins with follow-up jobs of job.send, which are sent only when the job is done."
            + " To send them now, call job.send inside a step";
    warn(job, "unsent", what, what + text);
  }

  static void droppedFollowUps(Job job) {
    if (job.usedFlow() != null && !job.followUps.list().isEmpty()) {
      String text =
          "the follow-up jobs of job.send are dropped, because the job is not done."
              + " To undo a step, give it onRollback, or call job.send inside a step";
      warn(job, "dropped", "", text);
    }
  }

  static void unreadStop(Job job, String name, String what) {
    String text = "%s begins, but the job has not read its stop at \"%s\". %s";
    warn(job, "unread stop", name, text.formatted(what, name, KEEP_WAITS));
  }

  /** Warns of the stops and timeouts that a finished job has never seen. */
  static void checkUnreadEnds(Job job) {
    for (Fields end : job.flow().waits.unreadEnds()) {
      String kind = end.text("Kind");
      if (kind.equals("timeout") || kind.equals("stop")) {
        String text = "the job is done, but has not read its %s at \"%s\". " + KEEP_WAITS;
        warn(
            job,
            "unread end",
            kind + " " + end.text("Name"),
            text.formatted(kind, end.text("Name")));
      }
    }
  }

  static void sendBesideStep(Job job) {
    String text =
        "a step runs, but job.send is in another thread, so it is not saved with that step."
            + " If it belongs to the step, call it in the step's thread";
    warn(job, "send", "", text);
  }

  static void cancelled(Job job, String name) {
    String text =
        "step \"%s\" was cancelled by an interrupt, so its work may be half done."
            + " Let steps end, and put timeouts inside them";
    warn(job, "cancelled", name, text.formatted(name));
  }

  static void stillRunning(Job job, String name) {
    String text = "the handler has returned while step \"%s\" runs. Wait for all steps";
    warn(job, "running", name, text.formatted(name));
  }

  static void tooLate(Job job, String what) {
    String text = " does not begin, because the handler has returned. Wait for all steps";
    warn(job, "late", what, what + text);
  }

  private static void warn(Job job, String kind, String name, String text) {
    job.settings.warnings.warn(kind, job.queue() + " " + name, job + ": " + text);
  }
}
