package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.util.Threads;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** A send inside a step goes with the save of that step. */
class StepSendsTest extends WorkflowFixture {

  @Test
  void onlyTheSavedTrySends() throws Exception {
    var sent =
        run((text, job) -> {
          job.step(
              "ask",
              () -> {
                job.send(mails, "try " + runs.incrementAndGet());
                assertEquals(2, runs.get());
              });
          return job.waitFor("answer", String.class, DAY);
        });
    untilWaiting(sent, "answer");
    assertEquals(List.of("try 2"), takeMails());
    sent.signal("answer", "yes");
    assertEquals("yes", sent.result(PATIENCE));
    assertEquals(List.of(), takeMails());
  }

  @Test
  void parallelStepsHaveTheirOwnSends() {
    var sent =
        run(
            Handler.of((text, job) -> {
              Thread other =
                  BackgroundSteps.start(
                      job,
                      "bad",
                      0,
                      () -> {
                        job.send(mails, "bad");
                        runs.incrementAndGet();
                        until("good is saved", () -> job.has("good"));
                        throw new GiveUp("no");
                      });
              until("bad has sent", () -> runs.get() > 0);
              job.step("good", () -> job.send(mails, "good"));
              other.join();
            }));
    sent.result(PATIENCE);
    assertEquals(List.of("good"), takeMails());
  }

  @Test
  void saveWaitsForRoomWithoutRunningAgain() throws Exception {
    fillMails();
    var sent =
        run(
            Handler.of((text, job) -> {
              ask(text, job);
              job.wait("nap", DAY);
            }));
    untilProgress(sent, "waits for room");
    mails.update(s -> s.maxLength(10));
    untilWaiting(sent, "nap");
    assertEquals(List.of("old", "old", "mail 1"), takeMails());
    assertEquals("", sent.status().progress().orElse(""));
  }

  @Test
  void waitingSaveLendsItsSharedSlotToTheFullQueue() {
    worker.concurrency(1).add(mails, (text, job) -> text);
    assertEquals(
        "a",
        run(
                (text, job) -> {
                  fillMails();
                  return ask(text, job);
                })
            .result(PATIENCE));
    assertEquals(1, warnings.with("waits for room").size());
  }

  @Test
  void shutdownEndsAWaitingSaveWithoutAnAttempt() throws Exception {
    fillMails();
    worker.add(jobs, this::ask, o -> o.drainTime(Duration.ZERO)).start();
    var sent = jobs.send("a");
    untilProgress(sent, "waits for room");
    worker.close();
    assertEquals(JobStatus.State.READY, sent.status().state());
    assertEquals(List.of(), sent.status().errors());
    assertEquals(List.of(), warnings.with("has not returned"));
  }

  @Test
  void saveWaitsForAMissingQueue(FastQueue client) throws Exception {
    mails = client.textQueue("late");
    var sent = run(this::ask);
    untilProgress(sent, "for the queue late");
    mails.create();
    sent.result(PATIENCE);
    assertEquals(List.of("mail 1"), takeMails());
  }

  @Test
  void finalRejectionMakesTheJobDead() {
    var sent =
        run(
            Handler.of(
                (text, job) -> job.step("ask", () -> job.send(mails, text, o -> o.priority(99)))));
    assertContains(deathOf(sent), "a job that step \"ask\" sends was rejected by mails");
    assertEquals(1, sent.status().errors().size());
  }

  @Test
  void waitForASignalWithUnsentJobsIsRefused() {
    var test =
        TestRun.of(
            jobs,
            (text, job) -> {
              ask(text, job);
              job.send(mails, "never");
              job.wait("nap", DAY);
              return text.equals("sleep") ? text : job.waitFor("answer", String.class, DAY);
            });
    var refused = test.run("wait");
    assertContains(refused.error().orElseThrow().getMessage(), "invalid_step:", "inside a step");
    assertEquals(List.of("mail 1"), followUps(refused));
    assertEquals(List.of("mail 2", "never"), followUps(test.run("sleep")));
  }

  @Test
  void signalThatIsAlreadyThereSparesUnsentJobs() {
    jobs.send("a").signal("answer", "yes");
    Support.drain(
        jobs,
        (text, job) -> {
          job.send(mails, "receipt");
          return job.waitFor("answer", String.class, DAY);
        });
    assertEquals(List.of("receipt"), takeMails());
  }

  private String refundAfter(Job job, boolean rethrows) {
    try {
      job.step("ship", throwing(new GiveUp("no stock")));
      return "shipped";
    } catch (StepFailed e) {
      job.send(mails, "refund");
      throw rethrows ? new GiveUp(e) : new GiveUp("another failure");
    }
  }

  @Test
  void jobsBetweenAFailureAndItsRethrowGoOutOnce() {
    var sent =
        run((text, job) -> {
          runs.incrementAndGet();
          job.send(mails, "receipt");
          return refundAfter(job, true);
        });
    deathOf(sent);
    assertEquals(List.of("refund"), takeMails());
    sent.retry();
    assertContains(deathOf(sent), "no stock");
    assertEquals(2, runs.get());
    assertEquals(List.of(), takeMails());
  }

  @Test
  void testRunShowsOnlyTheJobsOfARethrownFailure() {
    var test = TestRun.of(jobs, (text, job) -> refundAfter(job, text.equals("same")));
    assertEquals(List.of("refund"), followUps(test.run("same")));
    assertEquals(List.of(), followUps(test.run("other")));
  }

  @Test
  void sendInAThreadOfAStepIsRefused() {
    Handler<String, String> handler =
        Handler.of((text, job) ->
            job.step(
                "ask",
                () ->
                    CompletableFuture.runAsync(
                            () -> job.send(mails, text), task -> Threads.start("send", task))
                        .handle((value, error) -> text)
                        .join()));
    var run = TestRun.of(jobs, handler).run("a");
    assertContains(run.error().orElseThrow().getMessage(), "invalid_step:", "another thread");
    assertEquals(List.of(), run.steps());
  }

  @Test
  void branchCanSendWhileAnotherStepRuns() {
    run(
            (text, job) -> {
              var branch =
                  new FutureTask<Void>(() -> {
                    job.step("first", () -> {});
                    until("the other step runs", () -> runs.get() > 0);
                    job.send(mails, "branch");
                    return null;
                  });
              Threads.start("branch", branch);
              job.step(
                  "other",
                  () -> {
                    runs.incrementAndGet();
                    branch.get();
                  });
              return text;
            })
        .result(PATIENCE);
    assertEquals(List.of("branch"), takeMails());
  }

  private String ask(String text, Job job) {
    job.step("ask", () -> job.send(mails, "mail " + runs.incrementAndGet()));
    return text;
  }
}
