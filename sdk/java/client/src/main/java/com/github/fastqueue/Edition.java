package com.github.fastqueue;

/**
 * The rules for which a program or a queue is written. Edition 1 has those of version 0.6, on which
 * programs rely. This file names each rule of edition 2, and other code asks for a rule by name.
 */
enum Edition {
  ONE(1),
  TWO(2);

  final int number;

  Edition(int number) {
    this.number = number;
  }

  static Edition of(int number) {
    return Checks.range("edition", number, ONE.number, TWO.number) == ONE.number ? ONE : TWO;
  }

  /** Returns the edition that a node has named, which can be missing (0) or newer than these. */
  static Edition ofQueue(int number) {
    return number >= TWO.number ? TWO : ONE;
  }

  /** The client has the defaults of App, and new queues get its edition. */
  boolean includesAppDefaults() {
    return this == TWO;
  }

  /** The queue follows the rules of the setting workflow. */
  boolean includesWorkflow() {
    return this == TWO;
  }

  /** The queue rolls a job back only for a decision or a deadline. */
  boolean holdsTechnicalFailures() {
    return this == TWO;
  }

  /** Nothing new begins until a replay has reached the job's newest record. */
  boolean holdsChangedCode() {
    return this == TWO;
  }

  /** Retry batches grow after successes, and all batches shrink after snoozes. */
  boolean adaptsBatchSizes() {
    return this == TWO;
  }

  /** A step whose untyped value cannot be encoded is saved as done. */
  boolean savesStepWithoutValue() {
    return this == TWO;
  }

  /** A payload that the codec can read only with a loss is invalid. */
  boolean rejectsLossyPayloads() {
    return this == TWO;
  }

  /** A RetryAfter that middleware has swallowed fails the attempt. */
  boolean failsSwallowedRetry() {
    return this == TWO;
  }
}
