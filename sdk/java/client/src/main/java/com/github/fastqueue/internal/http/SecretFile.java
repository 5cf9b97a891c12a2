package com.github.fastqueue.internal.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.FileInputStream;
import java.io.IOException;
import java.nio.file.Path;

/** Reads a file with an API key, a token or certificates. */
final class SecretFile {
  /** Ends the error for a file whose text is of no use. */
  static final String SAVE_AS_UTF_8 = "Save the file as UTF-8, and not as UTF-16.";

  private static final int MAX_BYTES = 1 << 20;

  private SecretFile() {}

  /** Invalid UTF-8 is replaced, because a comment in a PEM file can have any encoding. */
  static String read(Path file) throws IOException {
    // Unlike a channel, a stream is not closed by an interrupt.
    try (var in = new FileInputStream(file.toFile())) {
      byte[] bytes = in.readNBytes(MAX_BYTES + 1);
      if (bytes.length > MAX_BYTES) {
        throw new IOException(file + " is larger than 1 MiB. Check that it is the right file.");
      }
      return new String(bytes, UTF_8).replace("\uFEFF", "");
    }
  }
}
