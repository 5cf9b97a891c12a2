package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.TestNode;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An SSL bundle names the certificate authority of the nodes. */
@Tag("slow")
class SslTest extends Fixture {
  static class Echo {
    @FastQueueListener(queue = "${q}", create = true)
    String echo(String text) {
      return text;
    }
  }

  @Test
  void bundleIsUsedForRequestsAndTheStream(@TempDir Path folder) throws Exception {
    String command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem";
    output(new ProcessBuilder(command.split(" ")).directory(folder.toFile()));
    try (var node =
        TestNode.start("--tls-cert", folder + "/cert.pem", "--tls-key", folder + "/key.pem")) {
      set(
          "fastqueue.url=" + node.url().replace("http:", "https:"),
          "fastqueue.api-key=" + node.apiKey(),
          "fastqueue.retry-timeout=0");
      assertThat(startFails(Echo.class)).containsIgnoringCase("certif");
      set("fastqueue.ssl.bundle=nodes", "fastqueue.retry-timeout=30s");
      assertThatThrownBy(() -> start(Echo.class)).hasMessageContaining("'nodes' cannot be found");
      set("spring.ssl.bundle.pem.nodes.truststore.certificate=file:" + folder + "/cert.pem");
      try (var context = start(Echo.class)) {
        var echo = context.getBean(FastQueue.class).queue(name, String.class);
        assertThat(echo.send("safe", o -> o.keep(PATIENCE)).result(PATIENCE)).isEqualTo("safe");
      }
    }
  }
}
