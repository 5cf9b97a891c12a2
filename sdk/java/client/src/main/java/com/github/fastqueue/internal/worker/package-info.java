/**
 * Holds the jobs of a worker from their delivery until their end, by the rules of
 * sdk/worker-contract.md: slots, leases, batches and the graceful shutdown.
 *
 * <p>A {@link WorkerRun} has a {@link QueueSlots} for each queue, and {@link SharedSlots} if its
 * queues have a common limit. The monitor of {@link IsolationGate} guards the slots of all workers
 * in the JVM.
 */
package com.github.fastqueue.internal.worker;
