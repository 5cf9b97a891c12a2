package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.jsontype.impl.LaissezFaireSubTypeValidator;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Mappers that applications with Boot 3 declare themselves. */
class Jackson2Test extends Fixture {
  static class TypingMapper extends ObjectMapper {
    TypingMapper() {
      activateDefaultTyping(LaissezFaireSubTypeValidator.instance);
    }
  }

  static class Anything {
    @FastQueueListener(queue = "${q}")
    boolean isList(Object value) {
      return value instanceof List;
    }
  }

  @Test
  void subclassWithDefaultTypingNamesNoClass() {
    start(TypingMapper.class, Anything.class);
    assertThat(run("[\"java.util.Date\",0]")).isEqualTo("true");
  }

  @Test
  void twoMappersAreNotIgnored() {
    assertThatThrownBy(() -> start(TypingMapper.class, OtherMapper.class))
        .hasMessageContaining("found 2");
  }

  static class OtherMapper extends ObjectMapper {}
}
