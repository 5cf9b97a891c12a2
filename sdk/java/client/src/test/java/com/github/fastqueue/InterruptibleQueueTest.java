package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.JobStatus.State;
import com.github.fastqueue.SendOptions.IfExists;
import com.github.fastqueue.internal.run.Cancellation;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** A stop or a replacement interrupts the running job. */
class InterruptibleQueueTest extends WorkflowFixture {
  @BeforeEach
  void makeInterruptible() {
    jobs.update(s -> s.interruptible(true).keepFinished(DAY));
  }

  @Test
  void replacementBeginsOnlyAfterTheOldHandlerHasEnded() throws InterruptedException {
    Handler<String, String> handler =
        (text, job) -> {
          if (text.equals("old")) {
            awaitInterrupt();
            Thread.sleep(3000); // longer than a cancelled job would keep its slot
            events.add("old has ended");
            throw new IOException("any error");
          }
          events.add("new has begun");
          return text;
        };
    worker.add(jobs, handler, o -> o.concurrency(2)).start();
    var old = jobs.send("old", o -> o.key("main"));
    untilEvent("begun");
    var next = jobs.send("new", o -> o.key("main").ifExists(IfExists.REPLACE));
    assertEquals("new", next.result(PATIENCE));
    assertEquals(List.of("begun", "interrupted", "old has ended", "new has begun"), events);
    assertEquals(State.CANCELLED, old.status().state());
    assertEquals(List.of(), old.status().errors());
    assertEquals(List.of(), warnings.with(old.id()));
  }

  @Test
  void handlerThatReturnsIsDone() throws InterruptedException {
    var job =
        stopped((text, running) -> {
          awaitInterrupt();
          return "finished";
        });
    assertEquals("finished", job.result(PATIENCE));
  }

  @Test
  void handlerThatPassesTheInterruptOnIsCancelled() throws InterruptedException {
    var job =
        stopped((text, running) -> {
          awaitInterrupt();
          Thread.currentThread().interrupt();
          return "unfinished";
        });
    assertEquals(State.CANCELLED, endOf(job).state());
  }

  @Test
  void finishedStepIsSavedAndNoOtherBegins() throws InterruptedException {
    var job =
        stopped((text, running) -> {
          running.step("one", this::awaitInterrupt);
          step(running, "two", o -> {});
          return text;
        });
    assertEquals(State.CANCELLED, endOf(job).state());
    assertEquals(List.of("begun", "interrupted"), events);
    assertEquals("one", job.status().steps().get(0).name());
  }

  @Test
  void cancelInterruptsAStoppedJobAgain() throws InterruptedException {
    var cause = new CompletableFuture<String>();
    var job =
        stopped((text, running) -> {
          awaitInterrupt();
          cause.complete(running.run.cancellation.cause());
          awaitInterrupt();
          throw new IOException("cleaned up");
        });
    until("the handler cleans up", () -> events.size() == 3);
    assertEquals(Cancellation.STOPPED, cause.join());
    job.cancel();
    until("the clean-up is interrupted", () -> events.size() == 4);
  }

  @Test
  void stopInABatchEndsOnlyItsOwnJob() throws InterruptedException {
    var sent = jobs.sendMany(List.of("stopped", "other"));
    BatchHandler<String> handler =
        (texts, batch) -> {
          events.add("begun");
          Job first = batch.get(texts.indexOf("stopped"));
          until("the job is told", first::cancelled);
          assertEquals(1, batch.stream().filter(Job::cancelled).count());
          return batch.stream().map(job -> job == first ? new IOException() : "done").toList();
        };
    worker.addBatch(jobs, 2, Duration.ofSeconds(30), handler, o -> {}).start();
    untilEvent("begun");
    sent.get(0).stop(null);
    assertEquals("done", sent.get(1).result(PATIENCE));
    assertEquals(State.CANCELLED, endOf(sent.get(0)).state());
  }

  @Test
  void jobThatWaitsForItsBatchNeverRuns() throws InterruptedException {
    BatchHandler<String> handler =
        (texts, batch) -> {
          events.addAll(texts);
          return texts;
        };
    worker.addBatch(jobs, 2, Duration.ofMinutes(1), handler, o -> {}).start();
    var job = jobs.send("stopped");
    until("the worker has the job", () -> job.status().state() == State.LEASED);
    job.stop(null);
    assertEquals(State.CANCELLED, endOf(job).state());
    assertEquals(List.of(), events);
  }

  private JobHandle<String> stopped(Handler<String, String> handler) throws InterruptedException {
    var job = run(handler);
    untilEvent("begun");
    assertTrue(job.stop("not needed"));
    return job;
  }

  private void untilEvent(String event) throws InterruptedException {
    until(event, () -> events.contains(event));
  }

  private void awaitInterrupt() {
    events.add("begun");
    try {
      new CountDownLatch(1).await();
    } catch (InterruptedException e) {
      events.add("interrupted");
    }
  }
}
