package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.TypeRef;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;
import org.springframework.validation.Errors;
import org.springframework.validation.SmartValidator;
import org.springframework.validation.annotation.Validated;

/** The application's mapper reads payloads, but they never choose a class. */
class PayloadTest extends Fixture {
  private static final AtomicBoolean HAS_LOADED = new AtomicBoolean();

  record Order(@JsonProperty(required = true) String orderId, @JsonAlias("at") Instant paidAt) {}

  static class Orders {
    @FastQueueListener(queue = "${q}")
    Order ship(Order order) {
      return order;
    }
  }

  @Test
  void settingsOfTheApplicationsMapperApply() {
    set("spring.jackson.property-naming-strategy=SNAKE_CASE");
    start(Orders.class);
    assertThat(run("{\"order_id\":\"7\",\"at\":\"2026-01-02T03:04:05Z\",\"newer\":1}"))
        .isEqualTo("{\"order_id\":\"7\",\"paid_at\":\"2026-01-02T03:04:05Z\"}");
    assertThat(reasonOfDeath(queue.send("{}")))
        .startsWith("invalid_payload: ")
        .contains("order_id");
  }

  static class Cart {
    private final List<String> items = new ArrayList<>();

    public List<String> getItems() {
      return items;
    }
  }

  static class NoGetters {
    String path = "a.png";
  }

  record Tick() {}

  static class Carts {
    @FastQueueListener(queue = "${q}")
    List<String> ship(Cart cart) {
      return cart.getItems();
    }
  }

  /** The defaults of Jackson 3 drop both without an error. */
  @Test
  void fieldsWithoutSettersOrGettersAreNotDropped() {
    var client = start(Carts.class).getBean(FastQueue.class);
    assertThat(run("{\"items\":[\"book\"]}")).isEqualTo("[\"book\"]");
    assertThatThrownBy(() -> client.queue(name, NoGetters.class).send(new NoGetters()))
        .hasMessageContaining("no properties");
    assertThat(client.queue(name, Tick.class).send(new Tick()).id()).isNotEmpty();
  }

  record Photo(@JsonAlias("file") String path, Integer width, Photo preview) {}

  static class Photos {
    @FastQueueListener(queue = "${q}")
    String resize(Photo photo) {
      return photo.path();
    }
  }

  @Test
  void payloadThatDoesNotFitFailsItsAttempt() {
    start(Photos.class);
    Map.of(
            "{\"path\":\"a\",\"width\":\"wide\"}", "wide",
            "{\"order\":7}", "it has none of the fields",
            "plain words", "does not fit",
            "[1]", "does not fit",
            "{\"path\":\"a\"} {}", "does not fit",
            "null", "must not be null")
        .forEach((body, reason) -> {
          var job = queue.send(body);
          assertThat(reasonOfDeath(job)).startsWith("invalid_payload: ").contains(reason);
          assertThat(job.status().errors()).hasSize(1);
        });
    assertThat(run("{\"file\":\"a\",\"newer\":1,\"preview\":{\"other\":1}}")).isEqualTo("\"a\"");
  }

  static class PhotoLists {
    @FastQueueListener(queue = "${q}")
    int count(List<Photo> photos) {
      return photos.size();
    }
  }

  @Test
  void itemOfAnotherKindIsRejected() {
    start(PhotoLists.class);
    assertThat(reasonOfDeath(queue.send("[{\"path\":\"a\"},{\"order\":7}]")))
        .startsWith("invalid_payload: ")
        .contains("an item has none of the fields");
    assertThat(run("[{\"file\":\"a\",\"newer\":1,\"preview\":{\"other\":1}},{},null]"))
        .isEqualTo("3");
  }

  static class PhotoFolders {
    @FastQueueListener(queue = "${q}")
    int count(Map<String, Optional<Photo[]>> folders) {
      return folders.size();
    }
  }

  @Test
  void itemsOfNestedContainersAreChecked() {
    start(PhotoFolders.class);
    assertThat(reasonOfDeath(queue.send("{\"a\":[{\"order\":7}]}"))).contains("an item has none");
    assertThat(run("{\"newer\":[{\"path\":\"a\",\"newer\":1}]}")).isEqualTo("1");
  }

  @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
  @JsonSubTypes(@JsonSubTypes.Type(value = Circle.class, name = "circle"))
  interface Shape {}

  record Circle(int radius) implements Shape {}

  record Event<T>(T value, List<T> earlier) {}

  abstract static class Events<T> {
    @FastQueueListener(queue = "${q}")
    Event<T> handle(Event<T> event) {
      return new Event<>(
          change(event.value()), event.earlier().stream().map(this::change).toList());
    }

    abstract T change(T value);
  }

  static class Shapes extends Events<Shape> {
    @Override
    Shape change(Shape shape) {
      return new Circle(((Circle) shape).radius() * 2);
    }
  }

  @Test
  void genericTypesOfAnInheritedMethodAreResolved() {
    var type = new TypeRef<Event<Shape>>() {};
    var shapes = start(Shapes.class).getBean(FastQueue.class).queue(name, type, type);
    assertThat(shapes.send(new Event<>(new Circle(1), List.of(new Circle(2)))).result(PATIENCE))
        .isEqualTo(new Event<Shape>(new Circle(2), List.of(new Circle(4))));
  }

  static class Marker {
    static {
      HAS_LOADED.set(true);
    }
  }

  record Open(
      @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS) Object value,
      Class<?> type,
      Map<Class<?>, String> byType) {}

  static class Opens {
    @FastQueueListener(queue = "${q}")
    void take(Open open) {}
  }

  @Test
  void payloadCannotNameAClass() {
    start(Opens.class);
    String marker = "\"" + PayloadTest.class.getName() + "$Marker\"";
    for (String body :
        List.of(
            "{\"value\":{\"@class\":" + marker + "}}",
            "{\"type\":" + marker + "}",
            "{\"byType\":{" + marker + ":\"x\"}}")) {
      assertThat(reasonOfDeath(queue.send(body))).startsWith("invalid_payload: ");
    }
    assertThat(HAS_LOADED).isFalse();
    assertThat(run("{}")).isEmpty();
  }

  static class Widths implements SmartValidator {
    @Override
    public boolean supports(Class<?> type) {
      return type == Image.class;
    }

    @Override
    public void validate(Object image, Errors errors, Object... groups) {
      validate(image, errors);
    }

    @Override
    public void validate(Object image, Errors errors) {
      if (((Image) image).width() < 1) {
        errors.rejectValue("width", "min", "must be positive");
      }
    }
  }

  static class Albums {
    @FastQueueListener(queue = "${q}")
    int count(@Validated List<Image> images) {
      return images.size();
    }
  }

  @Test
  void payloadThatFailsItsValidationIsDead() {
    start(Widths.class, Albums.class);
    assertThat(run("[{\"width\":1}]")).isEqualTo("1");
    assertThat(reasonOfDeath(queue.send("[{\"width\":0}]")))
        .isEqualTo("invalid_payload: width must be positive");
    assertThat(startFails(Albums.class)).contains("spring-boot-starter-validation");
  }
}
