package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.TestNode;
import java.util.logging.Level;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;

/** Beans create limiters and their members. */
class LimiterTest extends Fixture {
  static class Echo {
    @FastQueueListener(queue = "${q}")
    int run(int n) {
      return n;
    }
  }

  static class OwnLimiter {
    @Bean
    JobQueue<String, String> member(
        FastQueue client, JobQueue<String, String> api, @Value("${q}") String name) {
      return client.textQueue(name).create(s -> s.limitedBy(api.name()));
    }

    @Bean
    JobQueue<String, String> api(FastQueue client, @Value("${q}") String name) {
      return client.textQueue(name + "-api").create(s -> s.limiter(true).maxLeased(2));
    }
  }

  static class ForeignLimiter {
    @Bean
    JobQueue<String, String> member(FastQueue client, @Value("${q}") String name) {
      return client.textQueue(name).create(s -> s.limitedBy(name + "-api"));
    }
  }

  @Test
  void limiterComesFirstAndGetsNoDefaults() {
    queue.delete();
    try (var warnings = new Warnings()) {
      start(OwnLimiter.class, Echo.class).close();
      start(OwnLimiter.class, Echo.class);
      assertThat(warnings.with("other settings")).isEmpty();
    }
    assertThat(queue.details())
        .containsEntry("limited_by", name + "-api")
        .containsEntry("max_attempts", 20L);
    assertThat(NODE.client().textQueue(name + "-api").details())
        .containsEntry("limiter", true)
        .containsEntry("max_leased", 2L);
    assertThat(run("5")).isEqualTo("5");
  }

  @Test
  void existingQueueThatIsNoMemberGetsAWarning() {
    try (var warnings = new Warnings()) {
      start(OwnLimiter.class);
      assertThat(warnings.with("limited_by: \"\" -> \"" + name + "-api")).hasSize(1);
    }
  }

  @Test
  void wrongLimiterStopsTheStart() {
    queue.delete();
    assertThatThrownBy(() -> start(ForeignLimiter.class))
        .hasRootCauseInstanceOf(FastQueueException.NotFound.class)
        .hasMessageContaining(name + "-api");
    create(name + "-api", 1);
    assertThatThrownBy(() -> start(OwnLimiter.class))
        .hasMessageContaining("limiter: false, which cannot change");
  }

  @Test
  void resetDeletesMembersFirst() {
    try (var node = TestNode.start()) {
      var limiter = node.client().textQueue("a").create(s -> s.limiter(true));
      node.client().textQueue("b").create(s -> s.limitedBy("a"));
      node.reset();
      assertThat(limiter.delete()).isFalse();
    }
  }

  @Test
  @Tag("slow") // the setup is repeated after five seconds
  void listenerDoesNotCreateAPostponedMemberWithoutItsLimiter() throws Exception {
    queue.delete();
    try (var gateway = new Gateway(NODE.url());
        var errors = new Warnings(Level.SEVERE)) {
      set("fastqueue.url=" + gateway.url(), "fastqueue.retry-timeout=100ms");
      var context = start(ForeignLimiter.class, Echo.class);
      gateway.open();
      eventually(() -> assertThat(errors.with("The listeners cannot start")).isNotEmpty());
      assertThatThrownBy(queue::details).isInstanceOf(FastQueueException.NotFound.class);
      NODE.client().textQueue(name + "-api").create(s -> s.limiter(true));
      eventually(() -> assertThat(context.getBean(ClusterSetup.class).isPending()).isFalse());
      assertThat(queue.details()).containsEntry("limited_by", name + "-api");
      context.close();
    }
  }
}
