package com.github.fastqueue.internal.util;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/** A JSON object of the API. A missing field reads as empty, 0 or false. */
public final class Fields {
  private final JsonObject object;

  private Fields(JsonObject object) {
    this.object = object;
  }

  /** Returns null for a text that is no JSON object. */
  public static Fields parse(String text) {
    try {
      return JsonParser.parseString(text) instanceof JsonObject object ? new Fields(object) : null;
    } catch (JsonParseException e) {
      return null;
    }
  }

  public static Fields of(Map<String, ?> fields) {
    return parse(Json.write(fields));
  }

  public boolean has(String name) {
    return object.has(name) && !object.get(name).isJsonNull();
  }

  boolean hasText(String name) {
    return isScalar(name) && object.getAsJsonPrimitive(name).isString();
  }

  public Set<String> names() {
    return object.keySet();
  }

  public String text(String name) {
    return isScalar(name) ? object.get(name).getAsString() : "";
  }

  public Optional<String> optional(String name) {
    return Optional.of(text(name)).filter(text -> !text.isEmpty());
  }

  public long number(String name) {
    return isScalar(name) ? object.get(name).getAsLong() : 0;
  }

  public int count(String name) {
    return (int) number(name);
  }

  public boolean flag(String name) {
    return isScalar(name) && object.get(name).getAsBoolean();
  }

  public Optional<Instant> time(String name) {
    return optional(name).map(text -> OffsetDateTime.parse(text).toInstant());
  }

  public Optional<Fields> part(String name) {
    return object.get(name) instanceof JsonObject part
        ? Optional.of(new Fields(part))
        : Optional.empty();
  }

  public List<Fields> list(String name) {
    return items(name, item -> new Fields(item.getAsJsonObject()));
  }

  public List<String> texts(String name) {
    return items(name, JsonElement::getAsString);
  }

  /** Returns a value that can be compared with that of other fields, or null. */
  public JsonElement value(String name) {
    return object.get(name);
  }

  public void put(String name, String text) {
    object.addProperty(name, text);
  }

  @SuppressWarnings("unchecked")
  public Map<String, Object> toMap() {
    return (Map<String, Object>) Json.plain(object);
  }

  private boolean isScalar(String name) {
    JsonElement value = object.get(name);
    return value != null && value.isJsonPrimitive();
  }

  private <T> List<T> items(String name, Function<JsonElement, T> read) {
    var all = new ArrayList<T>();
    if (object.get(name) instanceof JsonArray array) {
      array.forEach(item -> all.add(read.apply(item)));
    }
    return all;
  }
}
