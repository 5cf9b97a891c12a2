package com.github.fastqueue;

/**
 * A send or another write was refused, because it would overtake an open transaction. This is a bug
 * in the program, so it is no {@link FastQueueException}. It makes a job dead, and the job keeps
 * its compensations.
 */
public final class InTransactionException extends IllegalStateException {
  InTransactionException() {
    super(
        "send_in_transaction: A send, signal, stop, cancel, erasure or change of a customer's"
            + " schedule would not wait for the open transaction, and a rollback would not undo"
            + " it. Make the call after the commit, as in a @TransactionalEventListener. For a"
            + " send, use queue.sendOnCommit, FastQueueOutbox, or job.send in a listener. If the"
            + " call must happen even after a rollback, wrap it in FastQueue.immediately.");
  }
}
