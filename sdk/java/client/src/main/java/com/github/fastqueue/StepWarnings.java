package com.github.fastqueue;

import java.util.List;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/** Warns of likely mistakes in a handler, once for each queue, kind of mistake and step. */
final class StepWarnings {
  private static final Pattern UNTYPED =
      Pattern.compile("(java.util.List<|java.util.Map<java.lang.\\w+, )*java.lang.Object>*");
  private static final String KEEP_WAITS =
      "Before you rename or remove a wait, check that no job is in it."
          + " With onRollback, a stop does not depend on the handler's waits";

  private StepWarnings() {}

  static void tooManyAttempts(Job job, String name, int attempts, int maxAttempts) {
    String text =
        "step \"%s\" has %s attempts, but the queue's max_attempts ends it after %s."
            + " Raise that setting";
    warn(job, "step_attempts", name, text.formatted(name, attempts, maxAttempts));
  }

  static void changedItems(Job job, String name, String text) {
    warn(job, "call_items", name, text);
  }

  /** A timestamp in each item causes it, too, so it comes once for a queue. */
  static void otherItems(Job job, String name) {
    String text =
        "call \"%s\" has none of the items of an earlier run, but gets their results."
            + " Unless only a detail such as a timestamp differs, compute the items in a step";
    warn(job, "call_items_changed", "", text.formatted(name));
  }

  /** A correct program can get it, so it comes once for a queue, whatever its calls are named. */
  static void changedOrder(Job job, String name) {
    String text =
        "call \"%s\" has its items in another order than in an earlier run,"
            + " and its results follow the new order. A step that is named by position"
            + " can then repeat or skip an item, so sort the items";
    warn(job, "call_order", "", text.formatted(name));
  }

  /** Warns if a step, wait or call takes a record that the handler of another queue has saved. */
  static void checkOrigin(Job job, String noun, Fields entry) {
    String origin = entry.text("SavedIn");
    if (!origin.isEmpty() && !origin.equals(job.queue())) {
      String name = entry.text("Name");
      String text =
          "%s \"%s\" takes a record that was saved in the queue %s."
              + " If it should run here, give it another name";
      warn(job, "foreign_step", name, text.formatted(noun, name, origin));
    }
  }

  static void secondWait(Job job, String what, String first) {
    String text =
        "%s does not begin, because %s has already ended this run."
            + " Waits and calls happen one after another, and cannot race."
            + " To wait for one of several signals, use job.waitAny";
    warn(job, "second_wait", what, text.formatted(what, first), e -> failRun(job, e));
  }

  static void unsentFollowUps(Job job, String what) {
    String text =
        " begins with follow-up jobs of job.send, which are sent only when the job is done."
            + " To send them now, call job.send inside a step";
    warn(job, "unsent_follow_ups", what, what + text);
  }

  static void droppedFollowUps(Job job) {
    if (job.usedFlow() != null && !job.followUps.list().isEmpty()) {
      String text =
          "the follow-up jobs of job.send are dropped, because the job is not done."
              + " To undo a step, give it onRollback, or call job.send inside a step";
      warn(job, "dropped_follow_ups", "", text, e -> Log.error(e.getMessage()));
    }
  }

  static void unreadStop(Job job, String name, String what) {
    String text = "%s begins, but the job has not read its stop at \"%s\". %s";
    warn(job, "unread_outcome", name, text.formatted(what, name, KEEP_WAITS));
  }

  /** Warns of the stops and timeouts that a finished job has never seen. */
  static void checkUnreadEnds(Job job) {
    for (Fields end : job.flow().waits.unreadEnds()) {
      String kind = end.text("Kind");
      if (kind.equals("timeout") || kind.equals("stop")) {
        String text = "the job is done, but has not read its %s at \"%s\". " + KEEP_WAITS;
        String name = end.text("Name");
        warn(job, "unread_outcome", kind + " " + name, text.formatted(kind, name));
      }
    }
  }

  static void sendBesideStep(Job job) {
    String text =
        "a step runs, but job.send is in another thread, so it is not saved with that step."
            + " If it belongs to the step, call it in the step's thread";
    warn(job, "send_beside_step", "", text);
  }

  /** Checks an error that a handler has thrown for its whole batch. */
  static void checkGroupPause(List<Job> batch, Throwable error) {
    boolean pausesGroup = Reason.pauses(error).stream().anyMatch(p -> p.pauseScope.equals("group"));
    if (pausesGroup && batch.stream().map(Job::group).distinct().count() > 1) {
      String text =
          "its batch has several groups, and pauseGroup pauses them all."
              + " Use byGroup, or return the RetryAfter only for the jobs of one group";
      warn(batch.get(0), "pause_mixed_groups", "", text);
    }
  }

  static void unsavedValue(Job job, String name, String why) {
    String text = "step \"%s\" is saved without its value, so reading that value fails. %s";
    warn(job, "step_value_changes", name, text.formatted(name, why), e -> failRun(job, e));
  }

  /** A late success can be real, so this names each job, and is no error in strict mode. */
  static void checkLateReturn(Job job, String what, String cause) {
    if (cause != null && !cause.equals(JobCancelled.LEASE_LOST)) {
      String text =
          what
              + " has returned after an interrupt (%s), which counts as a success.".formatted(cause)
              + " If its work is not done, let the InterruptedException pass";
      warn(job, "returned_after_interrupt", job.id(), text, e -> Log.warn(e.getMessage()));
    }
  }

  static void cancelled(Job job, String name) {
    String text =
        "step \"%s\" was cancelled by an interrupt, so its work may be half done."
            + " Let steps end, and put timeouts inside them";
    warn(job, "step_cancelled", name, text.formatted(name), e -> Log.error(e.getMessage()));
  }

  static void stillRunning(Job job, String name) {
    String text = "the handler has returned while step \"%s\" runs. Wait for all steps";
    warn(job, "not_awaited", name, text.formatted(name), e -> failRun(job, e));
  }

  static void tooLate(Job job, String what) {
    String text = " does not begin, because the handler has returned. Wait for all steps";
    warn(job, "not_awaited", what, what + text, e -> Log.error(e.getMessage()));
  }

  /** The codec checks declared types, but lets Object take any JSON. */
  static void checkValue(Job job, String name, Format<?> type, Object value, String json) {
    boolean isUntyped = UNTYPED.matcher(type.type().getTypeName()).matches();
    if (isUntyped && Mistakes.isStrict() && !value.equals(type.decode(json))) {
      String text = "JSON changes the value of step \"%s\". Declare its type instead of Object";
      warn(job, "step_value_changes", name, text.formatted(name), e -> failRun(job, e));
    }
  }

  private static void warn(Job job, String code, String name, String text) {
    warn(job, code, name, text, Mistakes::rethrow);
  }

  private static void warn(
      Job job, String code, String name, String text, Consumer<RuntimeException> fail) {
    String key = job.queue() + " " + name;
    job.settings.mistakes.report(code, key, job + ": " + text, job.origin, fail);
  }

  /** Lets running steps be saved, and replaces a wait that has begun. */
  private static void failRun(Job job, RuntimeException error) {
    job.flow().end(Flow.End.of(error));
  }
}
