package com.github.fastqueue;

/**
 * A send, signal, stop or cancel was refused, because it would overtake an open transaction. This
 * is a bug in the program, so it is no {@link FastQueueException}. It makes a job dead, and the job
 * keeps its compensations.
 */
public final class InTransactionException extends IllegalStateException {
  InTransactionException() {
    super(
        "send_in_transaction: A send, signal, stop or cancel would not wait for the open"
            + " transaction, and a rollback would not undo it. Use queue.sendOnCommit,"
            + " FastQueueOutbox, or job.send in a listener. If the call must happen even after a"
            + " rollback, wrap it in FastQueue.immediately.");
  }

  /** Returns the death of a job whose error has this cause, or null. */
  static GiveUp asDeath(Throwable error) {
    return Reason.chain(error).stream()
        .filter(InTransactionException.class::isInstance)
        .map(found -> new GiveUp(found).fromLibrary())
        .findFirst()
        .orElse(null);
  }
}
