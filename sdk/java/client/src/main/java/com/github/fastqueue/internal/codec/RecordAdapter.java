package com.github.fastqueue.internal.codec;

import com.github.fastqueue.internal.util.Causes;
import com.google.gson.Gson;
import com.google.gson.JsonParseException;
import com.google.gson.TypeAdapter;
import com.google.gson.internal.GsonTypes;
import com.google.gson.reflect.TypeToken;
import com.google.gson.stream.JsonReader;
import com.google.gson.stream.JsonWriter;
import java.io.IOException;
import java.lang.reflect.Constructor;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Reads and writes a record. Gson's own adapter would fill missing components with null or 0. */
final class RecordAdapter extends TypeAdapter<Object> {
  private final Gson gson;
  private final Constructor<?> constructor;
  private final List<String> names = new ArrayList<>();
  private final List<Method> accessors = new ArrayList<>();
  private final List<TypeToken<?>> types = new ArrayList<>();

  RecordAdapter(Gson gson, TypeToken<?> type) {
    this.gson = gson;
    for (RecordComponent component : type.getRawType().getRecordComponents()) {
      Method accessor = component.getAccessor();
      accessor.setAccessible(true);
      names.add(component.getName());
      accessors.add(accessor);
      Type declared = component.getGenericType();
      types.add(TypeToken.get(GsonTypes.resolve(type.getType(), type.getRawType(), declared)));
    }
    try {
      constructor =
          type.getRawType()
              .getDeclaredConstructor(
                  accessors.stream().map(Method::getReturnType).toArray(Class<?>[]::new));
    } catch (NoSuchMethodException e) {
      throw new IllegalArgumentException(e);
    }
    constructor.setAccessible(true);
  }

  @Override
  public void write(JsonWriter out, Object value) throws IOException {
    TypeAdapter<Object> byClass = gson.getAdapter(Object.class);
    out.beginObject();
    for (int i = 0; i < names.size(); i++) {
      try {
        byClass.write(out.name(names.get(i)), accessors.get(i).invoke(value));
      } catch (ReflectiveOperationException e) {
        throw failure(e);
      }
    }
    out.endObject();
  }

  @Override
  public Object read(JsonReader in) throws IOException {
    var values = new Object[names.size()];
    var isGiven = new boolean[names.size()];
    in.beginObject();
    while (in.hasNext()) {
      int i = names.indexOf(in.nextName());
      if (i < 0) {
        in.skipValue();
      } else {
        values[i] = gson.getAdapter(types.get(i)).read(in);
        isGiven[i] = values[i] != null || !types.get(i).getRawType().isPrimitive();
      }
    }
    in.endObject();
    for (int i = 0; i < values.length; i++) {
      if (!isGiven[i]) {
        if (types.get(i).getRawType() != Optional.class) {
          String path = in.getPreviousPath() + "." + names.get(i);
          throw new JsonParseException(path + " is missing. Only an Optional can be left out.");
        }
        values[i] = Optional.empty();
      }
    }
    try {
      return constructor.newInstance(values);
    } catch (ReflectiveOperationException e) {
      throw failure(e);
    }
  }

  private static JsonParseException failure(ReflectiveOperationException e) {
    Throwable cause = e instanceof InvocationTargetException ? e.getCause() : e;
    return new JsonParseException(Causes.message(cause), cause);
  }
}
