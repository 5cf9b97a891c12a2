package com.github.fastqueue;

import java.util.AbstractMap;
import java.util.Map;
import java.util.Set;

/**
 * Stands for the value of a step that is done, but whose value could not be encoded. It is a map
 * like any untyped JSON object, so that printing, comparing and encoding it all fail.
 */
final class UnsavedValue extends AbstractMap<String, Object> {
  private static final String MARKER = "$unsaved";

  private final String step;
  private final String type;

  private UnsavedValue(String step, String type) {
    this.step = step;
    this.type = type;
  }

  /** Returns the text that is saved instead of a value. All libraries recognize it. */
  static String marker(Object value) {
    return Json.write(Map.of(MARKER, value.getClass().getName()));
  }

  /** Decodes the saved text of a step. A marker fits only the type Object. */
  @SuppressWarnings("unchecked")
  static <T> T decode(String step, String text, Format<T> format) {
    Fields saved = text.contains(MARKER) ? Fields.parse(text) : null;
    if (saved == null || !saved.names().equals(Set.of(MARKER))) {
      return format.decodeStored(text);
    }
    var unsaved = new UnsavedValue(step, saved.text(MARKER));
    if (format.type() != Object.class) {
      throw new FastQueueException.Invalid("invalid_value", unsaved.problem());
    }
    return (T) unsaved;
  }

  @Override
  public Set<Entry<String, Object>> entrySet() {
    throw new GiveUp("invalid_step: " + problem()).fromLibrary();
  }

  private String problem() {
    String text =
        "The value of step \"%s\" was not saved, because it cannot be JSON (%s)."
            + " Return only what the job needs, such as an ID.";
    return text.formatted(step, type);
  }
}
