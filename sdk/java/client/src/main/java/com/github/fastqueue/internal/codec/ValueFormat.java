package com.github.fastqueue.internal.codec;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.Codec;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Text;
import java.lang.reflect.GenericArrayType;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.RecordComponent;
import java.lang.reflect.Type;
import java.lang.reflect.TypeVariable;
import java.lang.reflect.WildcardType;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * Encodes and decodes the payloads, results or step values of one type: as JSON, or as plain text
 * if there is no codec.
 *
 * @param what names the values in errors
 */
public record ValueFormat<T>(String what, Type type, Codec codec) {
  private static final Pattern UNTYPED =
      Pattern.compile("(java.util.List<|java.util.Map<java.lang.\\w+, )*java.lang.Object>*");
  private static final String NAME_IT =
      " does not say what it contains, so records would arrive as maps."
          + " Name the whole type, such as List<Image> or Map<String, Object>.";

  public ValueFormat {
    if (type == null) {
      throw Errors.invalid(
          "The type of a " + what + " must not be null. Object.class takes any JSON.");
    }
    if (isErased(type)) {
      throw Errors.invalid(
          "The type "
              + type.getTypeName()
              + " of a "
              + what
              + NAME_IT
              + " In place of a class, write new TypeRef<List<Image>>() {}.");
    }
    checkComponents(type, new HashSet<>());
  }

  /** Reports whether a type has a variable, or a generic class without its arguments. */
  private static boolean isErased(Type type) {
    return parts(type).anyMatch(part -> isRaw(part) || part instanceof TypeVariable);
  }

  private static boolean isRaw(Type type) {
    return type instanceof Class<?> plain && plain.getTypeParameters().length > 0;
  }

  /** Checks all records in a type. In other classes, only the codec knows which fields count. */
  private static void checkComponents(Type type, Set<Class<?>> seen) {
    for (Type part : parts(type).toList()) {
      Type raw = part instanceof ParameterizedType generic ? generic.getRawType() : part;
      if (raw instanceof Class<?> owner && owner.isRecord() && seen.add(owner)) {
        for (RecordComponent component : owner.getRecordComponents()) {
          if (parts(component.getGenericType()).anyMatch(ValueFormat::isRaw)) {
            throw Errors.invalid(
                "The type of " + owner.getName() + "." + component.getName() + NAME_IT);
          }
          checkComponents(component.getGenericType(), seen);
        }
      }
    }
  }

  /** Returns a type with all its arguments. Arrays and wildcards stand for what they contain. */
  private static Stream<Type> parts(Type type) {
    if (type instanceof Class<?> plain && plain.isArray()) {
      return parts(plain.getComponentType());
    }
    if (type instanceof ParameterizedType generic) {
      return Stream.concat(
          Stream.of(type),
          Arrays.stream(generic.getActualTypeArguments()).flatMap(ValueFormat::parts));
    }
    if (type instanceof GenericArrayType array) {
      return parts(array.getGenericComponentType());
    }
    if (type instanceof WildcardType wildcard) {
      return parts(wildcard.getUpperBounds()[0]);
    }
    return Stream.of(type);
  }

  public static ValueFormat<String> text(String what) {
    return new ValueFormat<>(what, String.class, null);
  }

  public String encode(Object value) {
    if (codec == null && value == null) {
      throw misfit("of a text queue must not be null.", null);
    }
    checkPresent(value);
    String text;
    try {
      text = codec == null ? (String) value : codec.encode(value, type);
    } catch (Exception | StackOverflowError e) {
      String advice = isLazyEntity(e) ? " Use an ID or a record instead of an entity." : "";
      throw misfit(
          "cannot be JSON of " + type.getTypeName() + ": " + Causes.message(e) + advice, e);
    }
    Text.checkedSize(what, text);
    return text;
  }

  /** Like {@link #encode}, but it also rejects what Object would bring back as another class. */
  public String encodeExactly(Object value) {
    String text = encode(value);
    if (UNTYPED.matcher(type.getTypeName()).matches() && !Objects.equals(decode(text), value)) {
      throw misfit("would come back changed. Declare its own type instead of Object.", null);
    }
    return text;
  }

  /** Returns a value as plain JSON, or as it is if the format is text. */
  public Object untyped(String text) {
    return codec == null ? text : Json.untyped(text);
  }

  public T decode(String text) {
    return decode(text, () -> codec.decode(text, type));
  }

  /** Unlike {@link #decode(String)}, this rejects a text that the codec reads with a loss. */
  public T decodePayload(String text) {
    return decode(text, () -> codec.decodePayload(text, type, ValueFormat::rejectLoss));
  }

  private static void rejectLoss(String loss) {
    throw new IllegalArgumentException(loss);
  }

  @SuppressWarnings("unchecked")
  private T decode(String text, Callable<Object> withCodec) {
    T value;
    try {
      value = (T) (codec == null ? text : withCodec.call());
    } catch (Exception | StackOverflowError e) {
      String advice = text.equals(Json.untyped(text)) ? " For plain text, use textQueue." : "";
      throw misfit("does not fit " + type.getTypeName() + ": " + Causes.message(e) + advice, e);
    }
    checkPresent(value);
    return value;
  }

  /** The cluster cannot tell no value from the empty text. */
  public T decodeStored(String text) {
    return text.isEmpty() && codec != null ? null : decode(text);
  }

  /** A result or the value of a step can be missing, but the record of a handler cannot. */
  private void checkPresent(Object value) {
    if (value == null && what.equals("payload") && type instanceof Class<?> raw && raw.isRecord()) {
      throw misfit("is a " + type.getTypeName() + ", and must not be null.", null);
    }
  }

  private static boolean isLazyEntity(Throwable error) {
    return Causes.chain(error).stream()
        .anyMatch(one -> one.getClass().getSimpleName().equals("LazyInitializationException"));
  }

  private FastQueueException misfit(String problem, Throwable cause) {
    var error = ERRORS.create(ErrorKind.INVALID, "invalid_" + what, "The " + what + " " + problem);
    error.initCause(cause instanceof StackOverflowError ? null : cause);
    return error;
  }
}
