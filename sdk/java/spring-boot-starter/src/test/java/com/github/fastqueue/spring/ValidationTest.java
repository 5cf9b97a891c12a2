package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import jakarta.validation.Valid;
import jakarta.validation.constraints.Positive;
import jakarta.validation.groups.Default;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.beanvalidation.LocalValidatorFactoryBean;

/** A payload that breaks any form of {@code @Valid} is dead. */
@Tag("slow")
class ValidationTest extends Fixture {
  record Item(@Positive int count) {}

  interface Contract {
    void inherited(@Valid Item item);
  }

  static class Forms implements Contract {
    @FastQueueListener(queue = "${q}-list")
    public void list(Job job, List<@Valid Item> items) {}

    @FastQueueListener(queue = "${q}-array")
    public void array(@Valid Item[] items) {}

    @FastQueueListener(queue = "${q}-map")
    public void map(@Valid Map<String, Item> items) {}

    @FastQueueListener(queue = "${q}-nested")
    public void nested(Map<String, List<@Valid Item>> items) {}

    @FastQueueListener(queue = "${q}-validated")
    public void validated(@Validated Item[] items) {}

    @FastQueueListener(queue = "${q}-scalar")
    public void scalar(@Valid @Positive int count) {}

    @Override
    @FastQueueListener(queue = "${q}-inherited")
    public void inherited(Item item) {}
  }

  @Test
  void eachFormIsChecked() {
    String item = "{\"count\":N}";
    var bodies =
        Map.of(
            "list",
            "[ITEM]",
            "array",
            "[ITEM]",
            "map",
            "{\"a\":ITEM}",
            "nested",
            "{\"a\":[ITEM]}",
            "validated",
            "[ITEM]",
            "scalar",
            "N",
            "inherited",
            "ITEM");
    bodies.keySet().forEach(form -> create(name + "-" + form, 1));
    var client = start(LocalValidatorFactoryBean.class, Forms.class).getBean(FastQueue.class);
    bodies.forEach((form, pattern) -> {
      var jobs = client.textQueue(name + "-" + form);
      String body = pattern.replace("ITEM", item);
      assertThat(jobs.send(body.replace("N", "1")).result(PATIENCE)).isEmpty();
      assertThat(reasonOfDeath(jobs.send(body.replace("N", "-1"))))
          .startsWith("invalid_payload: ")
          .contains("count ");
    });
  }

  /** Bean Validation forbids an overriding method to add constraints. */
  static class Overriding implements Consumer<Item> {
    @Override
    @FastQueueListener(queue = "${q}")
    public void accept(@Valid Item item) {}
  }

  @Test
  void overridingMethodChecksItsPayload() {
    start(LocalValidatorFactoryBean.class, Overriding.class);
    assertThat(run("{\"count\":1}")).isEmpty();
    assertThat(reasonOfDeath(queue.send("{\"count\":0}"))).startsWith("invalid_payload: count ");
  }

  static class Items {
    @FastQueueListener(queue = "${q}")
    void take(List<@Valid Item> items) {}
  }

  static class StaticItems {
    @FastQueueListener(queue = "${q}")
    static void take(@Valid List<List<@Valid Item>> items) {}
  }

  static class OverridingItems implements Consumer<List<Item>> {
    @Override
    @FastQueueListener(queue = "${q}")
    public void accept(List<@Valid Item> items) {}
  }

  @Test
  void validationThatCannotRunPreventsTheStart() {
    assertThat(startFails(Items.class)).contains("spring-boot-starter-validation");
    assertThat(startFails(LocalValidatorFactoryBean.class, StaticItems.class))
        .contains("Remove static");
    assertThat(startFails(LocalValidatorFactoryBean.class, OverridingItems.class))
        .contains("cannot check");
  }

  interface Draft {}

  interface Published {}

  record Article(
      @Positive(groups = Draft.class) int id,
      @Positive(groups = {Default.class, Published.class}) int words) {}

  @Validated(Draft.class)
  static class GroupOfClass {
    @FastQueueListener(queue = "${q}")
    void save(List<@Valid Article> articles) {}
  }

  @Validated(Published.class)
  static class GroupOfMethod {
    @Validated(Draft.class)
    @FastQueueListener(queue = "${q}")
    void save(@Valid Article[] articles) {}
  }

  static class GroupOfParameter {
    @Validated(Published.class)
    @FastQueueListener(queue = "${q}")
    void save(@Validated(Draft.class) List<@Valid Article> articles) {}
  }

  @ParameterizedTest
  @ValueSource(classes = {GroupOfClass.class, GroupOfMethod.class, GroupOfParameter.class})
  void nearestGroupsApply(Class<?> listener) {
    start(LocalValidatorFactoryBean.class, listener);
    assertThat(run("[{\"id\":1,\"words\":0}]")).isEmpty();
    assertThat(reasonOfDeath(queue.send("[{\"id\":0,\"words\":1}]")))
        .startsWith("invalid_payload: ");
  }

  static class Static {
    @Positive int limit = 1; // Hibernate Validator skips a class without constraints

    @FastQueueListener(queue = "${q}")
    static void take(@Valid Item item) {}
  }

  @Test
  void staticMethodChecksItsPayload() {
    start(LocalValidatorFactoryBean.class, Static.class);
    assertThat(run("{\"count\":1}")).isEmpty();
    assertThat(reasonOfDeath(queue.send("{\"count\":0}"))).startsWith("invalid_payload: count ");
  }
}
