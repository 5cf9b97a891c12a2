package com.github.fastqueue.spring;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.util.JsonParserDelegate;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.KeyDeserializer;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.ObjectReader;
import com.fasterxml.jackson.databind.cfg.MapperConfig;
import com.fasterxml.jackson.databind.deser.DeserializationProblemHandler;
import com.fasterxml.jackson.databind.jsontype.PolymorphicTypeValidator;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.util.JSONWrappedObject;
import com.github.fastqueue.Codec;
import java.io.IOException;
import java.lang.reflect.Type;
import java.util.function.Consumer;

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
      // The wrapper writes an item by its own class, which includes its type name.
      return mapper.writeValueAsString(
          UntypedItems.wrap(value, item -> new JSONWrappedObject(null, null, item)));
    }
    // A declared List<Shape> gives its items their type IDs, but a superclass would hide fields.
    JavaType declared = mapper.constructType(type);
    boolean fits =
        declared.isContainerType() || (value != null && declared.hasRawClass(value.getClass()));
    return (fits ? mapper.writerFor(declared) : mapper.writer()).writeValueAsString(value);
  }

  @Override
  public Object decode(String json, Type type) throws Exception {
    return decodePayload(json, type, loss -> {});
  }

  @Override
  public Object decodePayload(String json, Type type, Consumer<String> report) throws Exception {
    JavaType declared = mapper.constructType(type);
    JavaType item = declared;
    int depth = 0;
    for (; item.getContentType() != null; item = item.getContentType()) {
      depth += item.isContainerType() ? 1 : 0; // an Optional has no level in JSON
    }
    var unknown = new UnknownFields(item.getRawClass(), depth);
    var losses = new PayloadLosses();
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
            losses.addUnknown(owner, name, reader.getKnownPropertyNames());
            return false; // the mapper decides about a single field
          }
        };
    ObjectReader reader = mapper.readerFor(declared).withHandler(handler);
    Object value;
    try (var parser = new RoundingWatch(reader.createParser(json), losses)) {
      value = reader.readValue(parser);
    }
    unknown.check(() -> mapper.readValue(json, Object.class));
    losses.report(() -> mapper.readValue(json, Object.class), report);
    return value;
  }

  /** Sees each number that Jackson reads as an integer, without a second run of the user's code. */
  private static final class RoundingWatch extends JsonParserDelegate {
    private final PayloadLosses losses;

    RoundingWatch(JsonParser parser, PayloadLosses losses) {
      super(parser);
      this.losses = losses;
    }

    @Override
    public int getValueAsInt() throws IOException {
      int value = super.getValueAsInt();
      noteRounding();
      return value;
    }

    @Override
    public long getValueAsLong() throws IOException {
      long value = super.getValueAsLong();
      noteRounding();
      return value;
    }

    @Override
    public short getShortValue() throws IOException {
      short value = super.getShortValue();
      noteRounding();
      return value;
    }

    private void noteRounding() throws IOException {
      if (hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
        losses.addRounded(getDoubleValue());
      }
    }
  }

  /** ObjectMapper.copy throws for a subclass of the application. */
  private static final class Copy extends ObjectMapper {
    private static final long serialVersionUID = 1;

    Copy(ObjectMapper original) {
      super(original);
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
