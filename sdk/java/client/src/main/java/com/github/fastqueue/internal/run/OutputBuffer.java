package com.github.fastqueue.internal.run;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Text;

/** The newest output of a run that the cluster has not confirmed. Threads can share it. */
public final class OutputBuffer {
  /** A text with its place in all the bytes that the run has written. */
  public record Piece(long offset, String text, long end) {}

  private static final int MAX_BYTES = 256 << 10;
  private static final int BYTES_PER_SECOND = 64 << 10; // for renewals
  private static final double DELAY = 0.1; // seconds for more text to come, before the next tick

  private byte[] bytes = new byte[0];
  private int size; // the used part of bytes, which ends with the last written byte
  private long written;
  private long confirmed;
  private double dueAt = Clock.NEVER;
  private double pausedUntil = Clock.LONG_AGO;

  public synchronized void add(String text) {
    byte[] more = text.getBytes(UTF_8);
    int count = Math.min(more.length, MAX_BYTES);
    if (size + count > bytes.length) { // twice the room gives each byte a constant cost
      int kept = Math.min(unconfirmed(), MAX_BYTES - count);
      byte[] next = new byte[2 * (kept + count)];
      System.arraycopy(bytes, size - kept, next, 0, kept);
      bytes = next;
      size = kept;
    }
    System.arraycopy(more, more.length - count, bytes, size, count);
    size += count;
    written += more.length;
    dueAt = Math.min(dueAt, Clock.now() + DELAY);
  }

  /** Reports whether a renewal should take the next piece. */
  public synchronized boolean isDue(double now) {
    return now >= dueAt && now >= pausedUntil;
  }

  /** Returns the oldest text for a renewal if the rate allows that, or null. */
  public synchronized Piece duePiece(double now) {
    Piece piece = isDue(now) ? oldest(BYTES_PER_SECOND) : null;
    if (piece != null) {
      pausedUntil = now + (double) (piece.end - piece.offset) / BYTES_PER_SECOND;
      dueAt = piece.end < written ? now : Clock.NEVER;
    }
    return piece;
  }

  /** Returns all text for a save, a delete or a return, or null. */
  public synchronized Piece all() {
    return oldest(MAX_BYTES);
  }

  /** Learns the result of the write with a piece. */
  public synchronized void finish(Piece piece, boolean isStored) {
    if (isStored) {
      confirmed = Math.max(confirmed, piece.end);
    } else {
      dueAt = Clock.now();
      pausedUntil = dueAt + 1;
    }
    dueAt = confirmed == written ? Clock.NEVER : dueAt;
  }

  private int unconfirmed() {
    return (int) Math.min(written - confirmed, MAX_BYTES);
  }

  private Piece oldest(int maxBytes) {
    int start = Text.nextCharacter(bytes, size - unconfirmed(), size);
    // A character that crosses the limit has up to three more bytes.
    int end =
        size - start <= maxBytes ? size : Text.nextCharacter(bytes, start + maxBytes - 3, size);
    long offset = written - (size - start);
    String text = new String(bytes, start, end - start, UTF_8);
    return text.isEmpty() ? null : new Piece(offset, text, offset + end - start);
  }
}
