package com.github.fastqueue;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.Support.Image;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

class TestRunTest {
  private final FastQueue client = FastQueue.create();
  private final JobQueue<Image, String> resize = client.queue("resize", Image.class, String.class);
  private final Image image = new Image("a.png", 1);

  @Test
  void runShowsWhatTheHandlerHasDone() {
    var run =
        TestRun.of(
                resize,
                (data, job) -> {
                  job.progress("half");
                  job.send(resize, new Image("b.png", 2));
                  return job.attempt() + " " + job.lastAttempt() + " " + job.key().orElseThrow();
                })
            .failure("busy")
            .lastAttempt()
            .options(o -> o.key("k"))
            .run(image);
    assertEquals("2 true k", run.result());
    assertEquals(List.of("half"), run.progress());
    assertEquals(new Image("b.png", 2), run.followUps().get(0).data());
  }

  @Test
  void invalidFollowUpDoesNotRepeatTheHandler() {
    for (String key : List.of("k", "k".repeat(200))) {
      var run =
          TestRun.of(
                  resize,
                  (data, job) -> {
                    for (int i = 0; i <= 500; i++) {
                      job.send(resize, data, o -> o.key(key));
                    }
                    return "sent";
                  })
              .run(image);
      assertInstanceOf(GiveUp.class, run.error().orElseThrow());
    }
  }

  @Test
  void errorDropsTheFollowUps() {
    var run =
        TestRun.of(
                resize,
                (data, job) -> {
                  job.send(resize, data);
                  throw new IOException("disk full");
                })
            .run(image);
    assertInstanceOf(IOException.class, run.error().orElseThrow());
    assertEquals(List.of(), run.followUps());
  }

  @Test
  void handlerIsReplayedAfterEachStep() {
    var outside = new AtomicInteger();
    var inside = new AtomicInteger();
    var run =
        TestRun.of(
                resize,
                (data, job) -> {
                  outside.incrementAndGet();
                  int count = job.step("count", Integer.class, inside::incrementAndGet);
                  job.wait("pause", Duration.ofDays(1));
                  return count
                      + job.waitFor("approval", String.class, null)
                      + job.call("child", resize, data);
                })
            .signal("approval", " yes")
            .children("child", List.of(" small"))
            .run(image);
    assertEquals("1 yes small", run.result());
    assertEquals(1, inside.get());
    assertTrue(outside.get() > 1);
    assertEquals(image, run.children().get(0).data());
  }

  @Test
  void waitWithoutASignalTimesOut() {
    var run =
        TestRun.of(resize, (data, job) -> job.waitFor("approval", String.class, Duration.ofDays(1)))
            .run(image);
    assertInstanceOf(SignalTimeout.class, run.error().orElseThrow());
  }
}
