package com.github.fastqueue.internal.stream;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Fields;
import com.google.gson.JsonArray;
import com.google.gson.JsonPrimitive;
import java.nio.ByteBuffer;

/** Reads the binary frames of a node, which sdk/stream.md describes under "Raw bodies". */
public final class RawFrame {
  private RawFrame() {}

  /** Returns a frame in which each job has its Body, or null if the frame is malformed. */
  public static Fields parse(byte[] data) {
    int length = data.length < Integer.BYTES ? -1 : ByteBuffer.wrap(data).getInt();
    if (length < 0 || length > data.length - Integer.BYTES) {
      return null;
    }
    Fields frame = Fields.parse(new String(data, Integer.BYTES, length, UTF_8));
    if (frame == null) {
      return null;
    }
    int offset = Integer.BYTES + length;
    long used = 0;
    for (Fields message : frame.list("Messages")) {
      if (!message.has("BodyRange")) {
        continue;
      }
      long start = bound(message, 0);
      long end = bound(message, 1);
      if (start < used || end <= start || end > data.length - offset) {
        return null;
      }
      message.put("Body", new String(data, offset + (int) start, (int) (end - start), UTF_8));
      used = end;
    }
    return frame;
  }

  /** Returns the start or the end of a BodyRange, or -1 if that is not a pair of numbers. */
  private static long bound(Fields message, int index) {
    return message.value("BodyRange") instanceof JsonArray range
            && range.size() == 2
            && range.get(index) instanceof JsonPrimitive bound
            && bound.isNumber()
        ? bound.getAsLong()
        : -1;
  }
}
