package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.SendOptions.IfExists;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** What a job can lose through a stop, a retry or a cancel, and how to keep it. */
@Tag("slow")
class WorkflowRepairTest extends WorkflowFixture {
  private static void asSignal(SendOptions options) {
    options.key("cart").ifExists(IfExists.SIGNAL).keep(DAY);
  }

  @Test
  void timeoutSurvivesAnotherOrderOfNames() {
    Handler<String, String> handler =
        (text, job) -> {
          var names = job.has("yes") ? List.of("no", "yes") : List.of("yes", "no");
          return job.waitAny(names, String.class, Duration.ZERO).name();
        };
    assertContains(deathOf(run(handler)), "no signal \"yes\"");
    assertEquals(1, TestRun.of(jobs, handler).run("a").steps().size());
  }

  @Test
  void waitsWithTheSameNamesGetTheirOwnEnds() {
    Handler<String, String> handler =
        (text, job) -> {
          var ends = new StringBuilder();
          for (var names : List.of(List.of("a", "b"), List.of("b", "a"), List.of("b", "a"))) {
            try {
              ends.append(job.waitAny(names, String.class, DAY).value());
            } catch (SignalTimeout e) {
              ends.append(e.name());
            }
          }
          return ends.toString();
        };
    var run = TestRun.of(jobs, handler).signal("a", TestRun.TIMEOUT).signal("a", " yes ");
    assertEquals("a yes b", run.run("").result());
  }

  @Test
  void stoppedCallHasItsResults(FastQueue client) throws Exception {
    var bookings = client.queue("mails", Integer.class, Integer.class);
    worker.add(
        mails,
        (item, job) ->
            switch (item) {
              case "1" -> "17";
              case "2" -> "no number";
              default -> job.waitFor("free", String.class, DAY);
            });
    var trip =
        run((text, job) -> {
          try {
            return job.callMany(
                    "book", bookings, job.has("book") ? List.of(3, 1, 2) : List.of(1, 2, 3))
                .toString();
          } catch (Stopped e) {
            return e.results().stream()
                .map(end -> end.failure().map(ChildFailed::reason).orElseGet(() -> "" + end.get()))
                .toList()
                .toString();
          }
        });
    until(
        "one child is open", () -> trip.status().waiting().filter(w -> w.open() == 1).isPresent());
    trip.stop(null);
    assertContains(trip.result(PATIENCE), "[cancelled, 17, invalid_result: ");
  }

  @Test
  void repeatedStopIsLoggedAndARethrownStopSendsItsJobs() throws Exception {
    var sent =
        run((text, job) -> {
          try {
            return job.waitFor("request", String.class, DAY);
          } catch (Stopped e) {
            job.waitFor("reminder", String.class, DAY);
            job.send(mails, "refund");
            throw e;
          }
        });
    untilWaiting(sent, "request");
    sent.stop(null);
    untilWaiting(sent, "reminder");
    sent.stop(null);
    assertEquals(1, warnings.with("already_stopped").size());
    sent.signal("reminder", "");
    endOf(sent);
    assertEquals(List.of("refund"), takeMails());
  }

  @Test
  void retryCanKeepASignalThatDidNotFit() {
    var cart = jobs.sendMany(List.of("1", "half"), WorkflowRepairTest::asSignal).get(0);
    Support.drain(jobs, (text, job) -> "" + job.waitFor("message", Integer.class, DAY));
    assertContains(deathOf(cart), "--redo");
    cart.retry();
    assertEquals(
        "wrong_state", Support.assertFails(FastQueueException.Conflict.class, cart::retry).code());
    Support.drain(jobs, (text, job) -> job.waitFor("message", String.class, DAY));
    assertEquals("half", cart.result(PATIENCE));
  }

  @Test
  void cancelCanKeepTheUnreadSends() {
    var cart = jobs.sendMany(List.of("first", "bad", "good"), WorkflowRepairTest::asSignal).get(0);
    Support.drain(
        jobs,
        (text, job) -> {
          throw new GiveUp(job.waitFor("message", String.class, DAY));
        });
    assertTrue(cart.cancelWith(CancelOptions::keepSignals));
    Support.drain(jobs, Handler.of((text, job) -> events.add(text)));
    assertEquals(List.of("good"), events);
  }

  @Test
  void retryCanRepeatASuccessfulCall() {
    worker.add(mails, (price, job) -> "invoice " + price);
    var bill =
        run((text, job) -> {
          int price = job.step("price", Integer.class, runs::incrementAndGet);
          String invoice = job.call("render", mails, "" + price);
          if (price == 1) {
            throw new GiveUp("wrong price");
          }
          return invoice;
        });
    deathOf(bill);
    bill.retryWith(o -> o.redo("price").redoCalls("render"));
    assertEquals("invoice 2", bill.result(PATIENCE));
  }

  @Test
  void signalForAReplacedJobIsLogged() throws Exception {
    worker.add(jobs, (text, job) -> job.waitFor("approval", String.class, DAY)).start();
    untilWaiting(jobs.send("old", o -> o.key("doc").ifExists(IfExists.REPLACE)), "approval");
    jobs.send("new", o -> o.key("doc").ifExists(IfExists.REPLACE));
    jobs.jobByKey("doc").signal("approval", "");
    assertEquals(1, warnings.with("key_has_two_jobs").size());
  }

  @Test
  void stopThatMeetsARetryIsLogged() throws Exception {
    worker
        .add(
            jobs,
            (text, job) -> {
              if (text.equals("ship") && !job.failures().isEmpty()) {
                return job.step("ship", String.class, () -> "shipped");
              }
              step(job, "charge", o -> {});
              try {
                job.step("ship", throwing(new RetryAfter(DAY, "down")), 2);
              } catch (StepFailed e) {
                job.call("refund", mails, text);
              }
              return text;
            })
        .start();
    for (String text : List.of("ship", "fail")) {
      var order = jobs.send(text, Support::keep);
      until("a try has failed", () -> !order.status().errors().isEmpty());
      order.stop(null);
    }
    until("the shipment is logged", () -> !warnings.with("stop_ignored").isEmpty());
    until("the refund is called despite the stop", () -> PauseTest.count(mails, "ready") == 1);
  }

  @Test
  void failedRefundOfAChildStaysDead() throws Exception {
    worker.add(
        mails,
        (text, job) -> {
          events.add(job.id());
          try {
            return job.waitFor("settled", String.class, DAY);
          } catch (Stopped e) {
            job.step("refund", throwing(new GiveUp("bank_down")));
            throw e;
          }
        });
    var order = run((text, job) -> job.call("pay", mails, text));
    until("the child runs", () -> !events.isEmpty());
    var child = mails.job(events.get(0));
    untilWaiting(child, "settled");
    order.stop(null);
    endOf(order);
    assertEquals(JobStatus.State.DEAD, child.status().state());
  }
}
