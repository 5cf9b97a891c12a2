package com.github.fastqueue.internal.worker;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Text;
import java.util.concurrent.ThreadLocalRandom;

/**
 * Decides whether and when an operation is repeated whose jobs lack room or a queue, and logs why.
 */
final class SendRetries {
  private static final double LONGEST_PAUSE = 5;
  private static final double LOG_PAUSE = 60;
  private static final int QUEUE_WAIT_SECONDS = 15;

  /** What the latest rejection has asked for: "room" or "queue". */
  String lacks = "room";

  /** Explains the wait in the job's status. */
  String progress = "";

  double repeatAt = Clock.NEVER;

  private final JobRun job;
  private final Ending operation;
  private final String reached;
  private double pause = 0.1;
  private double logAt = Clock.LONG_AGO;
  private double lastTryAt = Clock.NEVER; // for a missing or forbidden queue

  /** {@code reached} says what the job has done, such as "finished". */
  SendRetries(JobRun job, Ending operation, String reached) {
    this.job = job;
    this.operation = operation;
    this.reached = reached;
  }

  /** Plans the next try after a rejected one. Returns false if the rejection stands. */
  boolean plan(FastQueueException error, double triedAt) {
    var rejection = new SendRejection(operation, error);
    if (SendRejection.needsRoom(error)) {
      String jobs = operation.hasFollowUps() ? "follow-up jobs" : "children";
      String stored = operation.sends().isEmpty() ? "result" : jobs;
      pause("room", "for room for its " + stored + " in " + rejection.obstacle());
      return true;
    }
    if (!rejection.needsQueue() || triedAt >= lastTryAt) {
      return false;
    }
    lastTryAt = Math.min(lastTryAt, Clock.now() + QUEUE_WAIT_SECONDS);
    SendRejection.Obstacle obstacle = rejection.obstacle();
    pause(
        "queue",
        "up to %s seconds for the queue %s of its follow-up jobs: %s"
            .formatted(QUEUE_WAIT_SECONDS, obstacle.queue(), obstacle.why()));
    repeatAt = Math.min(repeatAt, lastTryAt);
    return true;
  }

  void giveUpOnQueue() {
    lastTryAt = Clock.LONG_AGO;
  }

  private void pause(String lacking, String what) {
    String text = reached + ", and waits " + what;
    double now = Clock.now();
    if (now >= logAt || !lacking.equals(lacks)) {
      lacks = lacking;
      logAt = now + LOG_PAUSE;
      Log.warn(job + " has " + text);
    }
    progress = Text.cut(text, 1000);
    repeatAt = now + pause * ThreadLocalRandom.current().nextDouble(0.8, 1.2);
    pause = Math.min(2 * pause, LONGEST_PAUSE);
  }
}
