package com.github.fastqueue.spring;

import com.github.fastqueue.Codec;
import java.lang.reflect.Type;
import java.util.function.Consumer;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.core.util.JsonParserDelegate;
import tools.jackson.databind.DatabindContext;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.KeyDeserializer;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.deser.DeserializationProblemHandler;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.jsontype.PolymorphicTypeValidator;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.util.JSONWrappedObject;

/** Uses a copy of the application's mapper that loads no class whose name is in a payload. */
final class Jackson3Codec implements Codec {
  private static final String NO_CLASSES = "a payload cannot name a class";

  private final JsonMapper mapper;

  Jackson3Codec(JsonMapper original) {
    SimpleModule noClasses = new SimpleModule("fastqueue");
    noClasses.addDeserializer(Class.class, new NoValue<>());
    noClasses.addDeserializer(JavaType.class, new NoValue<>());
    noClasses.addKeyDeserializer(Class.class, new NoKey());
    JsonMapper.Builder builder =
        original
            .rebuild()
            .deactivateDefaultTyping()
            .polymorphicTypeValidator(new NoSubtype())
            .addModule(noClasses)
            .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS)
            // As in Jackson 2. Otherwise a job would be done without the data that was sent.
            .enable(SerializationFeature.FAIL_ON_EMPTY_BEANS)
            .enable(MapperFeature.ALLOW_FINAL_FIELDS_AS_MUTATORS);
    if (!original.deserializationConfig().hasExplicitTimeZone()) {
      // Otherwise each time would arrive in UTC, where it can have another date.
      builder.disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE);
    }
    mapper = builder.build();
  }

  @Override
  public String encode(Object value, Type type) {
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
              ValueDeserializer<?> reader,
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
    public int getValueAsInt() {
      int value = super.getValueAsInt();
      noteRounding();
      return value;
    }

    @Override
    public long getValueAsLong() {
      long value = super.getValueAsLong();
      noteRounding();
      return value;
    }

    @Override
    public short getShortValue() {
      short value = super.getShortValue();
      noteRounding();
      return value;
    }

    private void noteRounding() {
      if (hasToken(JsonToken.VALUE_NUMBER_FLOAT)) {
        losses.addRounded(getDoubleValue());
      }
    }
  }

  /** Jackson loads a class unless its name is denied, and its own validators only abstain. */
  private static final class NoSubtype extends PolymorphicTypeValidator.Base {
    private static final long serialVersionUID = 1;

    @Override
    public Validity validateSubClassName(DatabindContext context, JavaType base, String name) {
      return Validity.DENIED;
    }
  }

  private static final class NoValue<T> extends ValueDeserializer<T> {
    @Override
    public T deserialize(JsonParser parser, DeserializationContext context) {
      return context.reportInputMismatch(Class.class, NO_CLASSES);
    }
  }

  private static final class NoKey extends KeyDeserializer {
    @Override
    public Object deserializeKey(String key, DeserializationContext context) {
      return context.reportInputMismatch(Class.class, NO_CLASSES);
    }
  }
}
