package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.deathOf;
import static com.github.fastqueue.Support.until;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** The items of a call, and the room for its children. */
@ExtendWith(FastQueueExtension.class)
class ChildCallsTest {
  private final Worker worker = new Worker();
  private final Warnings warnings = new Warnings();
  private final AtomicInteger runs = new AtomicInteger();
  private JobQueue<String, String> jobs;

  @BeforeEach
  void createQueue(FastQueue client) {
    jobs = client.textQueue("jobs").create(s -> s.maxAttempts(5).retryDelay(Duration.ZERO));
  }

  @AfterEach
  void stop() {
    worker.close();
    warnings.close();
  }

  @Test
  void reorderedItemsGetTheirOwnResults() {
    var sent = run(calling(echo(), List.of("a", "é", "c"), List.of("c", "a", "é")));
    assertEquals("[c, a, é]", sent.result(PATIENCE));
  }

  @Test
  void equalItemsMatchInOrderAndAFailureHasItsPresentIndex() {
    var test = TestRun.of(jobs, calling(jobs, List.of("a", "a", "b"), List.of("b", "a", "a")));
    assertEquals("[3, 1, 2]", test.children("all", List.of("1", "2", "3")).run("a").result());
    test.children("all", List.of("1", "2", new IOException("down")));
    assertEquals(0, ((ChildFailed) test.run("a").error().orElseThrow()).index());
  }

  @Test
  void changedItemsKeepTheirResultsOnlyIfAFieldIdentifiesThem() {
    List<String> first = List.of("{\"id\":1,\"at\":10}", "{\"id\":2,\"at\":11}");
    List<String> later = List.of("{\"id\":1,\"at\":20}", "{\"id\":2,\"at\":21}");
    List<String> others = List.of("{\"id\":3,\"at\":20}", "{\"id\":4,\"at\":21}");
    List<String> results = List.of("1", "2");
    assertEquals("[1, 2]", replayed(first, later, results).result());
    assertEquals("[1, 2]", replayed(first, List.of(), results).result());
    assertTrue(replayed(List.of("a"), List.of("b"), List.of("1")).error().isPresent());
    var single =
        TestRun.of(jobs, (text, job) -> job.call("one", jobs, "" + runs.incrementAndGet()));
    assertEquals("1", single.children("one", List.of("1")).run("a").result());
    assertEquals(Optional.empty(), replayed(first, others, List.of("", "")).error());
    for (List<String> changed : List.of(others, later.subList(0, 1), List.of("x", "y"))) {
      Throwable error = replayed(first, changed, results).error().orElseThrow();
      assertContains(error.getMessage(), "invalid_step:", "save the list in a step");
    }
  }

  private TestRun.Result<String> replayed(List<String> first, List<String> later, List<?> ends) {
    return TestRun.of(jobs, calling(jobs, first, later)).children("all", ends).run("a");
  }

  @Test
  void otherItemsMakeTheJobDead() {
    var children = echo();
    worker
        .add(
            jobs,
            (text, job) ->
                calling(children, List.of("a", "b"), List.of(text.split(" ", -1)))
                    .handle(text, job))
        .start();
    for (String shifted : List.of("x a", "b", "a x b", "x y", "a b x", "a b a")) {
      assertContains(
          deathOf(jobs.send(shifted, Support::keep)), "invalid_step:", "save the list in a step");
    }
  }

  @Test
  void repeatedCallNeedsNoRoomAndCanHaveAnotherOrder(FastQueue client) {
    var children = client.textQueue("children").create();
    var isDown = new AtomicBoolean(true);
    worker.add(
        children,
        (text, job) -> {
          if (isDown.get() && !text.equals("i7")) {
            throw new GiveUp("down");
          }
          return text;
        });
    var sent =
        run((text, job) -> {
          var items = new ArrayList<>(IntStream.range(0, 500).mapToObj(i -> "i" + i).toList());
          Collections.rotate(items, runs.incrementAndGet());
          return "equal " + items.equals(job.callMany("all", children, items));
        });
    assertContains(deathOf(sent), "down");
    isDown.set(false);
    sent.retry();
    assertEquals("equal true", sent.result(PATIENCE));
  }

  @Test
  void parentWhoseChildrenDoNotFitFreesItsSlot() throws Exception {
    var full = fullQueue();
    var parent =
        run((text, job) ->
            text.equals("a") ? job.callMany("all", full, List.of("x", "y")).toString() : text);
    until("it is postponed", () -> !warnings.with("children_postponed").isEmpty());
    assertEquals("b", jobs.send("b", Support::keep).result(PATIENCE));
    assertEquals(List.of(), parent.status().errors());
  }

  @Test
  void workerThatRunsUntilEmptyWaitsForRoomAndThenClearsTheProgress() throws Exception {
    var full = fullQueue();
    var parent = jobs.send("a");
    worker.untilEmpty().add(jobs, calling(full, List.of("x", "y"), List.of("x", "y"))).start();
    until("it lacks room", () -> parent.status().progress().orElse("").contains("waits for room"));
    full.update(s -> s.maxLength(10));
    until("it has called", () -> parent.status().waiting().isPresent());
    assertEquals(Optional.empty(), parent.status().progress());
  }

  @Test
  void onlyACallThatWouldFitIsToldToSplit() {
    for (int count : List.of(998, 999)) {
      var test = TestRun.of(jobs, calling(jobs, Collections.nCopies(count, "x"), List.of()));
      String error = test.run("a").error().orElseThrow().getMessage();
      assertContains(error, count == 998 ? "Split it" : "several items into one child");
    }
  }

  @Test
  void resultThatDoesNotFitNamesTheSumAndTheRemedy(FastQueue client) {
    var children = client.textQueue("children").create();
    worker.add(children, (text, job) -> "x".repeat(250_000));
    List<String> items = Collections.nCopies(5, "x");
    assertContains(
        deathOf(run(calling(children, items, items))),
        "result_too_large",
        "1000034 bytes",
        "1 MiB",
        "elsewhere");
  }

  private JobQueue<String, String> echo() {
    var children = jobs.client.textQueue("children").create();
    worker.add(children, (text, job) -> text);
    return children;
  }

  private JobQueue<String, String> fullQueue() {
    var full = jobs.client.textQueue("full").create(s -> s.maxLength(1));
    full.send("filler");
    return full;
  }

  private static Handler<String, String> calling(
      JobQueue<String, String> to, List<String> first, List<String> later) {
    return (text, job) -> job.callMany("all", to, job.has("all") ? later : first).toString();
  }

  private JobHandle<String> run(Handler<String, String> handler) {
    worker.add(jobs, handler).start();
    return jobs.send("a", Support::keep);
  }
}
