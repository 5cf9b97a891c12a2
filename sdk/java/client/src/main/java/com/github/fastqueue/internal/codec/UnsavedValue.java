package com.github.fastqueue.internal.codec;

import static com.github.fastqueue.internal.Access.ERRORS;
import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.GiveUp;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Text;
import java.util.AbstractMap;
import java.util.Map;
import java.util.Set;

/**
 * Stands for the value of a step or job that is done, but whose value could not be stored. It is a
 * map like any untyped JSON object, so that printing, comparing and encoding it all fail.
 */
public final class UnsavedValue extends AbstractMap<String, Object> {
  private static final String MARKER = "$unsaved";

  private final String problem;

  private UnsavedValue(String what, String reason) {
    problem =
        ("%s was not saved, because JSON cannot hold it as it is (%s)."
                + " Declare its type, or return only what is needed, such as an ID.")
            .formatted(what, reason);
  }

  /** Returns the text that is saved instead of a value. All libraries recognize it. */
  public static String marker(String reason) {
    return Json.write(Map.of(MARKER, Text.cut(reason, 300)));
  }

  /** Decodes a saved text. A marker fits only the type Object, and then fails when it is read. */
  @SuppressWarnings("unchecked")
  public static <T> T decode(String what, String text, ValueFormat<T> format) {
    UnsavedValue unsaved = format.type() == Object.class ? of(what, text) : null;
    return unsaved == null ? decodeNow(what, text, format) : (T) unsaved;
  }

  /** Decodes a saved text for a caller who has asked for the value, so that a marker fails. */
  public static <T> T decodeNow(String what, String text, ValueFormat<T> format) {
    UnsavedValue unsaved = of(what, text);
    if (unsaved != null) {
      throw ERRORS.create(ErrorKind.INVALID, "invalid_" + format.what(), unsaved.problem);
    }
    return format.decodeStored(text);
  }

  private static UnsavedValue of(String what, String text) {
    Fields saved = text.contains(MARKER) ? Fields.parse(text) : null;
    boolean isMarker = saved != null && saved.names().equals(Set.of(MARKER));
    return isMarker ? new UnsavedValue(what, saved.text(MARKER)) : null;
  }

  @Override
  public Set<Entry<String, Object>> entrySet() {
    throw JOBS.fromLibrary(new GiveUp("invalid_step: " + problem));
  }

  @Override
  public boolean equals(Object other) {
    return entrySet().equals(other); // a map would answer false without reading itself
  }

  @Override
  public int hashCode() {
    return entrySet().hashCode();
  }
}
