package com.github.fastqueue;

import java.util.Optional;

/**
 * A job from a search or from {@link JobSet#jobs}, as it was at that moment.
 *
 * @param <O> the type of its result
 * @param queue the name of its queue
 * @param status its ID, state and errors
 * @param key its deduplication key
 * @param group its group
 * @param data the payload as plain JSON, or as a string if it is text
 * @param result null unless the job is done
 */
public record FoundJob<O>(
    String queue,
    JobStatus status,
    Optional<String> key,
    Optional<String> group,
    Object data,
    O result) {}
