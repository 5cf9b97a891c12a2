package com.github.fastqueue;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.util.Fields;
import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.ZoneOffset;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** What the library sends to the node's planner. */
class DeploymentTest {
  private final List<Fields> requests = new CopyOnWriteArrayList<>();
  private HttpServer server;

  @AfterEach
  void stop() {
    server.stop(0);
  }

  @Test
  void startHasOneRequestForAllQueuesAndOneForAllSchedules() throws IOException {
    FastQueue client = clientOfMock(200, "{\"changes\": []}");
    var deployment = new Deployment(client, "shop");
    for (int i = 0; i < 200; i++) {
      var queue = client.textQueue("q" + i);
      deployment.addJobType(queue);
      deployment.addSchedule(queue, "s" + i, "@daily", ZoneOffset.UTC, "a", o -> {});
    }
    deployment.start();
    assertEquals(List.of("work", "sync"), requests.stream().map(one -> one.text("mode")).toList());
    assertEquals(200, requests.get(0).list("queues").size());
    assertEquals(200, requests.get(1).list("schedules").size());
  }

  private FastQueue clientOfMock(int status, String response) throws IOException {
    server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.createContext(
        "/",
        exchange -> {
          requests.add(Fields.parse(new String(exchange.getRequestBody().readAllBytes(), UTF_8)));
          exchange.sendResponseHeaders(status, 0);
          exchange.getResponseBody().write(response.getBytes(UTF_8));
          exchange.close();
        });
    server.start();
    String url = "http://127.0.0.1:" + server.getAddress().getPort();
    return FastQueue.create(o -> o.url(url).apiKey("key"));
  }
}
