package com.github.fastqueue;

import com.github.fastqueue.internal.util.Fields;

/**
 * The state of a set.
 *
 * @param status "open", "sealed", "ended" or "expired"
 * @param open the number of members that have not ended
 * @param counts how the others have ended
 */
public record SetStatus(String status, long open, SetCounts counts) {
  static SetStatus of(Fields set) {
    return new SetStatus(set.text("status"), set.number("open"), SetCounts.of(set));
  }
}
