/**
 * Runs one job: its handler, its middleware, and the rules of its steps, waits and calls.
 *
 * <p>{@link HandlerRunner} takes a {@link JobRun}, and returns an {@link Ending}. {@link Flow} has
 * the step records of a run, which {@link Step}, {@link Waits} and {@link ChildCalls} read and add.
 *
 * <p>This package knows no worker. It reaches the cluster only through {@link JobHost}, so tests of
 * handlers and deploy checks run the same code.
 */
package com.github.fastqueue.internal.run;
