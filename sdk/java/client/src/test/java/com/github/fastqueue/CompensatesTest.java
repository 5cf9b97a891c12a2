package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.FastQueueException.Invalid;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.Test;

/** A compensation knows what it undoes, and a stop can tell that it comes too late. */
class CompensatesTest extends WorkflowFixture {
  @Test
  void compensationGetsTheValueOfItsStepOrCall() throws InterruptedException {
    var children = client.textQueue("children").create();
    worker.add(children, (data, job) -> data.equals("bad") ? fail() : data);
    var sent =
        run((data, job) -> {
          assertEquals(Optional.empty(), job.compensates());
          job.step("book", Integer.class, () -> 17, o -> o.onRollback(mails, "book"));
          step(job, "void", o -> o.onRollback(mails, "void"));
          var items = List.of(new Message<>("good"), new Message<>("bad"));
          job.callEach("call", children, items, c -> c.onRollback(mails, "call"));
          return job.step("failed", String.class, this::fail, o -> o.onRollback(mails, "-"));
        });
    assertTrue(endOf(sent).rolledBack());
    var seen = new ConcurrentHashMap<String, Compensates>();
    drain(
        mails,
        (data, job) -> {
          seen.put(data, job.compensates().orElseThrow());
          events.add(mails.job(job.id()).compensates().orElseThrow().step());
          return "";
        });
    Compensates book = seen.get("book");
    assertEquals(
        List.of("jobs", sent.id(), "book"), List.of(book.queue(), book.jobId(), book.step()));
    assertContains(book.reason(), "sold_out");
    assertEquals(Optional.of(17), book.value(Integer.class));
    assertEquals(List.of(), book.values(Integer.class));
    assertFails(Invalid.class, () -> book.value(Support.Image.class), "does not fit");
    assertTrue(seen.get("void").hasValue());
    assertEquals(Optional.empty(), seen.get("void").value(Object.class));
    assertFalse(seen.get("-").hasValue());
    assertEquals(
        List.of(Optional.of("good"), Optional.empty()), seen.get("call").values(String.class));
    assertEquals(Set.of("book", "void", "call", "failed"), Set.copyOf(events));
  }

  @Test
  void runWithoutANodeCanBeACompensation() {
    Handler<String, String> undo =
        (data, job) -> {
          Compensates what = job.compensates().orElseThrow();
          return what.step() + what.value(Long.class).orElse(0L) + what.values(Long.class).size();
        };
    var run = TestRun.of(mails, undo);
    assertEquals("a70", run.compensates("a", "why", false, List.of(7)).run("").result());
    var ends = List.of(7, new GiveUp("no"));
    assertEquals("b02", run.compensates("b", "why", true, ends).run("").result());
  }

  @Test
  void stopBeforeCommitFailsAfterTheCommit() throws InterruptedException {
    var late =
        run((data, job) -> {
          step(job, "charge", o -> o.onRollback(mails, "refund"));
          job.waitFor("packed", String.class, null);
          step(job, "ship", StepOptions::commit);
          return job.waitFor("arrived", String.class, null);
        });
    late.signal("packed", "");
    untilWaiting(late, "arrived");
    var error = assertThrows(FastQueueException.Conflict.class, () -> late.stopBeforeCommit("no"));
    assertEquals("stop_too_late", error.code());
    late.signal("arrived", "home");
    assertEquals("home", late.result(PATIENCE));
    var early = jobs.send("b", Support::keep);
    untilWaiting(early, "packed");
    assertTrue(early.stopBeforeCommit("no"));
    assertTrue(endOf(early).rolledBack());
    assertFalse(early.stopBeforeCommit("no"));
  }

  private String fail() {
    throw new GiveUp("sold_out");
  }
}
