package com.github.fastqueue.spring;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializable;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.jsontype.PolymorphicTypeValidator;
import com.fasterxml.jackson.databind.jsontype.TypeSerializer;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.github.fastqueue.Codec;
import java.io.IOException;
import java.lang.reflect.Type;

/** Uses a copy of the application's mapper that loads no class whose name is in a payload. */
final class Jackson2Codec implements Codec {
  private static final String NO_CLASSES = "a payload cannot name a class";

  private final ObjectMapper mapper;

  Jackson2Codec(ObjectMapper original) {
    SimpleModule noClasses = new SimpleModule("fastqueue");
    noClasses.addDeserializer(Class.class, new NoValue<>());
    noClasses.addDeserializer(JavaType.class, new NoValue<>());
    noClasses.addKeyDeserializer(Class.class, new NoKey());
    mapper =
        new Copy(original)
            .deactivateDefaultTyping()
            .setPolymorphicTypeValidator(new NoSubtype())
            .registerModule(noClasses)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
    if (!mapper.getDeserializationConfig().hasExplicitTimeZone()) {
      // Otherwise each time would arrive in UTC, where it can have another date.
      mapper.disable(DeserializationFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE);
    }
  }

  @Override
  public String encode(Object value, Type type) throws JsonProcessingException {
    if (type == Object.class) {
      return mapper.writeValueAsString(UntypedItems.wrap(value, Item::new));
    }
    // A declared List<Shape> gives its items their type IDs, but a superclass would hide fields.
    JavaType declared = mapper.constructType(type);
    boolean fits =
        declared.isContainerType() || (value != null && declared.hasRawClass(value.getClass()));
    return (fits ? mapper.writerFor(declared) : mapper.writer()).writeValueAsString(value);
  }

  @Override
  public Object decode(String json, Type type) throws Exception {
    JavaType declared = mapper.constructType(type);
    JavaType item = declared;
    int depth = 0;
    for (; item.getContentType() != null; item = item.getContentType()) {
      depth += item.isContainerType() ? 1 : 0; // an Optional has no level in JSON
    }
    var unknown = new UnknownFields(item.getRawClass(), depth);
    var handler =
        new DeserializationProblemHandler() {
          @Override
          public boolean handleUnknownProperty(
              DeserializationContext context,
              JsonParser parser,
              JsonDeserializer<?> reader,
              Object owner,
              String name) {
            unknown.add(owner, name, reader.getKnownPropertyNames());
            return false; // the mapper decides about a single field
          }
        };
    Object value = mapper.readerFor(declared).withHandler(handler).readValue(json);
    unknown.check(() -> mapper.readValue(json, Object.class));
    return value;
  }

  /** ObjectMapper.copy throws for a subclass of the application. */
  private static final class Copy extends ObjectMapper {
    private static final long serialVersionUID = 1;

    Copy(ObjectMapper original) {
      super(original);
    }
  }

  /** Writes an item by its own class, which includes its type name. */
  private record Item(Object value) implements JsonSerializable {
    @Override
    public void serialize(JsonGenerator out, SerializerProvider context) throws IOException {
      context.defaultSerializeValue(value, out);
    }

    @Override
    public void serializeWithType(
        JsonGenerator out, SerializerProvider context, TypeSerializer unused) throws IOException {
      serialize(out, context);
    }
  }

  /** Jackson loads a class unless its name is denied, and its own validators only abstain. */
  private static final class NoSubtype extends PolymorphicTypeValidator.Base {
    private static final long serialVersionUID = 1;

    @Override
    public Validity validateSubClassName(MapperConfig<?> config, JavaType base, String name) {
      return Validity.DENIED;
    }
  }

  private static final class NoValue<T> extends JsonDeserializer<T> {
    @Override
    public T deserialize(JsonParser parser, DeserializationContext context) throws IOException {
      return context.reportInputMismatch(Class.class, NO_CLASSES);
    }
  }

  private static final class NoKey extends KeyDeserializer {
    @Override
    public Object deserializeKey(String key, DeserializationContext context) throws IOException {
      return context.reportInputMismatch(Class.class, NO_CLASSES);
    }
  }
}
