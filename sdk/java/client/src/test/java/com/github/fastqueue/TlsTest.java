package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.drain;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.github.fastqueue.FastQueueException.Invalid;
import com.github.fastqueue.internal.http.Tls;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsParameters;
import com.sun.net.httpserver.HttpsServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.function.Consumer;
import javax.net.ssl.SSLParameters;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** It needs the program openssl. */
@Tag("slow")
class TlsTest {
  @TempDir Path folder;

  @Test
  void authorityDecidesWhichNodeIsTrusted() throws Exception {
    Path right = certificate("right");
    try (var node = TestNode.start("--tls-cert", right.toString(), "--tls-key", right + ".key")) {
      var jobs = client(node, right).textQueue("jobs").create();
      var job = jobs.send("a", Support::keep);
      drain(jobs, (text, running) -> text);
      assertEquals("a", job.result(PATIENCE));
      Map.of(
              certificate("wrong"),
              "is not trusted",
              Path.of(right + ".key"),
              "has no certificate",
              folder.resolve("gone"),
              "Cannot use")
          .forEach((file, reason) -> {
            var other = client(node, file).textQueue("jobs");
            assertFails(Invalid.class, () -> other.send("a"), reason);
            assertFails(Invalid.class, () -> drain(other, (text, running) -> text), reason);
          });
    }
  }

  /** A node asks no client on its own machine for a certificate, so another server does. */
  @Test
  void clientShowsItsCertificate() throws Exception {
    Path both = certificate("both");
    Files.write(both, Files.readAllBytes(Path.of(both + ".key")), StandardOpenOption.APPEND);
    var server = HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.setHttpsConfigurator(
        new HttpsConfigurator(Tls.context(both, both)) {
          @Override
          public void configure(HttpsParameters parameters) {
            SSLParameters strict = getSSLContext().getDefaultSSLParameters();
            strict.setNeedClientAuth(true);
            parameters.setSSLParameters(strict);
          }
        });
    server.createContext(
        "/",
        exchange -> {
          exchange.sendResponseHeaders(200, 0);
          exchange.getResponseBody().write("{\"level\":3}".getBytes(UTF_8));
          exchange.close();
        });
    server.start();
    try {
      Consumer<ClientOptions> plain =
          o ->
              o.url("https://127.0.0.1:" + server.getAddress().getPort())
                  .apiKey("key")
                  .caFile(both);
      assertEquals(
          Map.of("level", 3L), FastQueue.create(plain.andThen(o -> o.certFile(both))).cluster());
      assertThrows(FastQueueException.class, FastQueue.create(plain)::cluster);
    } finally {
      server.stop(0);
    }
  }

  private static FastQueue client(TestNode node, Path caFile) {
    return FastQueue.create(
        o -> o.url(node.url().replace("http:", "https:")).apiKey(node.apiKey()).caFile(caFile));
  }

  /** Its key is beside it, with the suffix ".key". */
  private Path certificate(String name) throws IOException, InterruptedException {
    String command =
        "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -addext subjectAltName=IP:127.0.0.1 -subj /CN=N -out N -keyout N.key";
    Process openssl =
        new ProcessBuilder(command.replaceAll("\\bN\\b", name).split(" ", -1))
            .directory(folder.toFile())
            .start();
    assertEquals(0, openssl.waitFor());
    return folder.resolve(name);
  }
}
