/**
 * Sends jobs to FastQueue, and runs them. Begin with {@link com.github.fastqueue.FastQueue}.
 *
 * <pre>{@code
 * var resize = FastQueue.create().queue("resize", Image.class, String.class).create();
 * var job = resize.send(new Image("a.png"), o -> o.keep(Duration.ofHours(1)));
 * resize.work((image, running) -> "small-" + image.name()); // in another process
 * job.result(Duration.ofSeconds(30));
 * }</pre>
 *
 * <p>Producers use HTTP with idempotency keys, in the caller's thread. A worker has one thread for
 * its stream and its leases, so a job that blocks holds up no renewal.
 */
package com.github.fastqueue;
