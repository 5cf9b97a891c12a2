package com.github.fastqueue;

import com.github.fastqueue.internal.util.Errors;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;

/**
 * Names a generic type, which a {@code Class} cannot: {@code new TypeRef<List<Image>>() {}}.
 *
 * @param <T> the type
 */
public abstract class TypeRef<T> {
  private final Type type;

  /** Takes the type from the declaration of the subclass. */
  protected TypeRef() {
    if (!(getClass().getGenericSuperclass() instanceof ParameterizedType declared)
        || declared.getActualTypeArguments()[0] instanceof TypeVariable) {
      throw Errors.invalid(
          "A TypeRef needs a concrete type, as in new TypeRef<List<String>>() {}.");
    }
    type = declared.getActualTypeArguments()[0];
  }

  /** Returns the type. */
  public final Type type() {
    return type;
  }
}
