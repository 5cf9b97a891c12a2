package com.github.fastqueue.internal.util;

import static java.nio.charset.StandardCharsets.UTF_8;

/** Measures and cuts text as the cluster does, in bytes of UTF-8. */
public final class Text {
  private Text() {}

  /** Returns the bytes of a text, or -1 if it has a lone surrogate. */
  public static int size(String text) {
    int size = 0;
    for (int i = 0; i < text.length(); ) {
      int point = text.codePointAt(i);
      if (point >= Character.MIN_SURROGATE && point <= Character.MAX_SURROGATE) {
        return -1;
      }
      size += point < 0x80 ? 1 : point < 0x800 ? 2 : point < 0x10000 ? 3 : 4;
      i += Character.charCount(point);
    }
    return size;
  }

  public static int checkedSize(String what, String text) {
    int size = size(text);
    if (size < 0) {
      throw Errors.invalid(
          "The "
              + what
              + " is not UTF-8, because it has a lone surrogate. Encode binary data in base64.");
    }
    return size;
  }

  /** Returns the start of a text, without lone surrogates. */
  public static String cut(String text, int maxBytes) {
    byte[] bytes = text.substring(0, Math.min(text.length(), maxBytes + 1)).getBytes(UTF_8);
    int end = Math.min(bytes.length, maxBytes);
    while (end < bytes.length && end > 0 && (bytes[end] & 0xC0) == 0x80) {
      end--;
    }
    return new String(bytes, 0, end, UTF_8);
  }

  /** Returns the end of a text, without lone surrogates. */
  public static String tail(String text, int maxBytes) {
    byte[] bytes = text.substring(Math.max(text.length() - maxBytes - 1, 0)).getBytes(UTF_8);
    int start = nextCharacter(bytes, Math.max(bytes.length - maxBytes, 0), bytes.length);
    return new String(bytes, start, bytes.length - start, UTF_8);
  }

  /** Returns the first position from a given one at which a character begins, or the end. */
  public static int nextCharacter(byte[] bytes, int position, int end) {
    while (position < end && (bytes[position] & 0xC0) == 0x80) {
      position++;
    }
    return position;
  }
}
