package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import com.github.fastqueue.FastQueue;
import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class ClusterSetupTest {
  @Test
  void foreignTextCannotForgeALogRecord() throws IOException {
    String url = "http://127.0.0.1:" + Fixture.freePort();
    var client =
        FastQueue.create(o -> o.url(url).apiKey(Fixture.NODE.apiKey()).retryTimeout(Duration.ZERO));
    Throwable outage = catchThrowable(client.textQueue("jobs")::details);
    try (var warnings = new Warnings();
        var setup = new ClusterSetup(() -> false)) {
      setup.run(() -> {
        throw ListenerException.of("a\u001b[2J\nINFO done", "jobs", outage);
      });
      assertThat(warnings.with("a\\u001b[2J\n    INFO done")).isNotEmpty();
    }
  }
}
