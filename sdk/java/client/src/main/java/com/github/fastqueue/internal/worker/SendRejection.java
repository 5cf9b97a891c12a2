package com.github.fastqueue.internal.worker;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.util.Errors;
import java.util.LinkedHashSet;
import java.util.Objects;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Explains why the cluster has rejected the follow-up jobs, the children or the wait of a run. */
record SendRejection(Ending ending, FastQueueException error) {
  /** Nodes give the position of a follow-up job instead of its queue. */
  private static final Pattern POSITION =
      Pattern.compile(
          "^Nothing was changed, because Send\\[(\\d+)] cannot be sent\\. |^Send\\[(\\d+)]\\.");

  static boolean needsRoom(FastQueueException error) {
    return !Errors.isInDoubt(error) && (error.code().equals("queue_full") || error.status() == 507);
  }

  /** Reports whether a follow-up job lacks a queue, set or right that may soon be added. */
  boolean needsQueue() {
    return ending.hasFollowUps()
        && !Errors.isInDoubt(error)
        && (error.code().equals("queue_not_found")
            || error.code().equals("set_not_found")
            || error.code().equals("forbidden"));
  }

  /** Reports whether the worker should keep the lease, and repeat the operation. */
  boolean canPass() {
    return needsQueue()
        || (needsRoom(error) && (!ending.sends().isEmpty() || error.code().equals("disk_low")));
  }

  /** The queue that has rejected a job, and the node's text. */
  record Obstacle(String queue, String why) {
    @Override
    public String toString() {
      return queue + ": " + why;
    }
  }

  Obstacle obstacle() {
    Matcher found = POSITION.matcher(ERRORS.detail(error));
    if (found.find()) {
      int i = Integer.parseInt(Objects.requireNonNullElse(found.group(1), found.group(2)));
      if (i < ending.sends().size()) {
        return new Obstacle(ending.sends().get(i), ERRORS.detail(error).substring(found.end()));
      }
    }
    if (ending.sends().isEmpty()) {
      return new Obstacle("the cluster", ERRORS.detail(error));
    }
    return new Obstacle(
        String.join(" or ", new LinkedHashSet<>(ending.sends())), ERRORS.detail(error));
  }

  String reason() {
    if (ending.hasFollowUps() && !(ending.isRestart() && error.code().equals("invalid_step"))) {
      return error.code() + ": a follow-up job was rejected by " + obstacle();
    }
    String to =
        ending.sends().isEmpty() || ending.isRestart()
            ? ""
            : " Its children go to " + ending.sends().get(0) + ".";
    return (isFinal() ? "invalid_step" : error.code())
        + ": "
        + ending.waitName()
        + " was rejected: "
        + ERRORS.detail(error)
        + to;
  }

  /** The job is dead if another run would end in the same way. */
  Ending instead() {
    return isFinal() ? Ending.technicalDeath(reason()) : Ending.failure(reason());
  }

  boolean isFinal() {
    boolean awaitsDeploy = error.code().equals("queue_not_found");
    return !awaitsDeploy && Set.of(400, 403, 404, 409, 413).contains(error.status());
  }
}
