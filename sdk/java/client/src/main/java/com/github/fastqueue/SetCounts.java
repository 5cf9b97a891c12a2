package com.github.fastqueue;

import com.github.fastqueue.internal.util.Fields;

/**
 * How the jobs of a set have ended.
 *
 * @param name the name of the set
 * @param total all its members
 * @param done those that have succeeded
 * @param dead those that have failed for good
 * @param cancelled those that were cancelled
 * @param expired those that have reached their retention
 */
public record SetCounts(
    String name, long total, long done, long dead, long cancelled, long expired) {
  static SetCounts of(Fields set) {
    return new SetCounts(
        set.text("name"),
        set.number("total"),
        set.number("done"),
        set.number("dead"),
        set.number("cancelled"),
        set.number("expired"));
  }
}
