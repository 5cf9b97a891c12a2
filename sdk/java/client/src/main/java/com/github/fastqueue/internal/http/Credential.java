package com.github.fastqueue.internal.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Base64;
import java.util.List;

/** The API key or token of a client. */
public final class Credential {
  private static final List<String> CLAIMS = List.of("iss", "aud", "sub", "uid", "who");

  private final Path file;
  private volatile String key; // with a file, the last one that it had

  Credential(String key, Path file) {
    this.file = file;
    this.key = file != null || key == null ? "" : key.strip();
  }

  /** Returns the header. The last key applies while its file is being replaced. */
  public String authorization() {
    if (file != null) {
      try {
        String read = SecretFile.read(file).strip();
        key = read.isEmpty() ? key : read;
      } catch (IOException e) {
        if (key.isEmpty()) {
          throw Errors.invalid("Cannot read the API key: " + e.getMessage());
        }
      }
    }
    String current = key;
    if (current.isEmpty()) {
      throw Errors.invalid(
          "There is no API key. Create one with \"fastqueue auth api-key create\", and set FASTQUEUE_API_KEY.");
    }
    if (!current.chars().allMatch(c -> c >= ' ' && c <= '~')) {
      String problem = " has several lines or characters that no key has. ";
      throw Errors.invalid(
          file == null
              ? "The API key" + problem + "Check FASTQUEUE_API_KEY."
              : "The API key in " + file + problem + SecretFile.SAVE_AS_UTF_8);
    }
    return "Bearer " + current;
  }

  /**
   * Each API key is a caller, and so are all tokens of a user or a subject. A send that another
   * caller repeats is stored again.
   */
  public static boolean isSameCaller(String one, String other) {
    return caller(one).equals(caller(other));
  }

  private static Object caller(String authorization) {
    String[] parts = authorization.split("\\.", -1);
    try {
      Fields claims =
          parts.length == 3
              ? Fields.parse(new String(Base64.getUrlDecoder().decode(parts[1]), UTF_8))
              : null;
      return claims != null && claims.has("sub")
          ? CLAIMS.stream().map(claims::value).toList()
          : authorization;
    } catch (IllegalArgumentException e) {
      return authorization;
    }
  }
}
