/**
 * The worker's side of the WebSocket protocol in sdk/stream.md.
 *
 * <p>A {@link StreamSession} outlives its connections. {@link Dialer} finds a node, {@link
 * StreamConnection} writes and reads the frames, and {@link PendingWrites} repeats the writes that
 * have no result. Jobs go to a {@link Subscriber} for each queue.
 *
 * <p>One thread for each worker, the {@link EventLoop}, owns this state. So a job that blocks holds
 * up no renewal.
 */
package com.github.fastqueue.internal.stream;
