package com.github.fastqueue;

import com.github.fastqueue.internal.util.Fields;

/**
 * A part of a job's live output.
 *
 * @param attempt begins at 1, and rises after each run that failed or was cut off. Unlike {@link
 *     Job#attempt}, it never falls
 * @param missing how many bytes were lost before this text
 * @param text can be empty if bytes are missing
 * @param end the position from which {@link JobHandle#output(long, java.time.Duration)} continues
 */
public record OutputChunk(int attempt, long missing, String text, long end) {
  static OutputChunk of(Fields chunk) {
    return new OutputChunk(
        chunk.count("Attempt"), chunk.number("Missing"), chunk.text("Text"), chunk.number("End"));
  }
}
