package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatExceptionOfType;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.JobQueue;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;

/** Lossy payloads, a start without a cluster, and unknown properties. */
class SafeRulesTest extends Fixture {
  record Payment(long amountCents, Optional<String> giftNote, List<Line> lines) {}

  @SuppressWarnings("ArrayRecordComponent") // Jackson reads arrays in its own way
  record Line(Integer itemCount, long[] codes, Short size) {}

  static class Current {
    @FastQueueListener(queue = "${q}")
    long pay(Payment payment) {
      return payment.amountCents();
    }
  }

  static class Grouped {
    @FastQueueListener(queue = "${q}", batchSize = "10", batchWait = "100ms", byGroup = true)
    List<String> run(List<String> groups) {
      return Collections.nCopies(groups.size(), String.join("", Set.copyOf(groups)));
    }
  }

  static class Nightly {
    @FastQueueListener(queue = "${q}-nightly")
    @FastQueueSchedule(cron = "0 2 * * *")
    void run() {}
  }

  static class Queues {
    @Bean
    JobQueue<String, String> payments(FastQueue client, @Value("${q}") String name) {
      return client.textQueue(name).create(s -> s.maxAttempts(5));
    }
  }

  static class OwnClient {
    @Bean
    FastQueue client() {
      return NODE.client();
    }
  }

  @Test
  void ownClientCreatesQueuesWithTheSameDefaults() {
    queue.delete();
    start(OwnClient.class, Current.class);
    assertThat(queue.details()).containsEntry("max_attempts", 20L);
    assertThat(queue.send("{\"amountCents\": 5, \"lines\": []}").result(PATIENCE)).isEqualTo("5");
  }

  @Test
  void unknownPropertiesStopTheStart() {
    set("fastqueue.edition=2", "fastqueue.app-defaults=true");
    assertThat(startFails()).contains("not know", "fastqueue.edition", "fastqueue.app-defaults");
  }

  @Test
  void payloadThatWouldChangeIsInvalid() {
    start(Current.class);
    String line = "{'amountCents': 1, 'lines': [{'size': 1}, {'size': 1, %s}]}";
    Map.of(
            "{'amountCents': 1998.9999999999998}",
            "1998.9999999999998 is not a whole number",
            line.formatted("'itemCount': 1.5"),
            "1.5 is not",
            line.formatted("'codes': [1, 2.5]"),
            "2.5 is not",
            "{'amountCents': 1, 'lines': [{'size': 3.5}]}",
            "3.5 is not",
            line.formatted("'item_count': 1"),
            "the field item_count instead of itemCount",
            "{'AmountCents': 5, 'lines': []}",
            "")
        .forEach((json, reason) ->
            assertThat(reasonOfDeath(queue.send(json.replace('\'', '"'))))
                .startsWith("invalid_payload:")
                .contains(reason));
    String harmless = "{'amountCents': 5.0, 'amount_cents': 5, 'gift_note': 'a', 'other': 1.5}";
    assertThat(run(harmless.replace('\'', '"'))).isEqualTo("5");
  }

  @Test
  void batchesCanHaveOneGroup() {
    var first = queue.send("\"a\"", o -> o.group("a"));
    queue.send("\"b\"", o -> o.group("b"));
    start(Grouped.class);
    assertThat(first.result(PATIENCE)).isEqualTo("\"a\"");
  }

  @Test
  void rejectedCredentialStillStopsTheStart() {
    set("fastqueue.api-key=wrong");
    assertThat(startFails(Current.class)).contains("fastqueue.api-key");
  }

  @Test
  @Tag("slow") // the setup is repeated after five seconds
  void applicationStartsWithoutAClusterAndCatchesUp() throws Exception {
    queue.delete();
    try (var gateway = new Gateway(NODE.url())) {
      set("fastqueue.url=" + gateway.url(), "fastqueue.retry-timeout=100ms");
      var context = start(Queues.class, Current.class, Nightly.class);
      var client = context.getBean(FastQueue.class);
      assertThatExceptionOfType(FastQueueException.Unavailable.class)
          .isThrownBy(() -> client.textQueue(name + "-later").create());
      assertThat(context.getBean(Listeners.class).troubles()).containsKey(name);
      gateway.open();
      eventually(() -> assertThat(context.getBean(Listeners.class).troubles()).isEmpty());
      assertThat(queue.details()).containsEntry("max_attempts", 5L);
      assertThat(run("{\"amountCents\": 5}")).isEqualTo("5");
      eventually(() -> assertThat(context.getBean(ClusterSetup.class).isPending()).isFalse());
      assertThat(queue.unschedule(name + "-nightly")).isTrue();
      context.close();
    }
  }
}
