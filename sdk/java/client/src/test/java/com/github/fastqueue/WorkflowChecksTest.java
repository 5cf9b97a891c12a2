package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static com.github.fastqueue.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/** What a handler must not do, and what an older cluster cannot do. */
class WorkflowChecksTest extends WorkflowFixture {

  @Test
  void mistakesMakeTheJobDead() {
    assertInvalid("has 0", job -> job.waitAny(List.of(), String.class, DAY));
    var many = Stream.iterate("a", name -> name + "a").limit(17).toList();
    assertInvalid("has 17", job -> job.waitAny(many, String.class, DAY));
    assertInvalid("128 bytes", job -> job.waitAny(List.of("a", ""), String.class, DAY));
    assertInvalid("above 0", job -> job.step("a", () -> {}, o -> o.timeout(Duration.ZERO)));
    assertInvalid(
        "above 0", job -> job.callMany("a", mails, List.of("a"), c -> c.timeout(Duration.ZERO)));
    assertInvalid("inside a step", job -> job.step("a", () -> job.restart("b")));
    assertInvalid("payload", job -> job.restart(17));
  }

  @Test
  void oldClusterGetsNothingNew() throws Exception {
    var delay = Map.of("DelaySeconds", 60);
    assertEquals(delay, inOldCluster(job -> job.waitAny(List.of("a", "b"), String.class, DAY)));
    assertEquals(delay, inOldCluster(job -> job.restart("b")));
    assertEquals(
        delay, inOldCluster(job -> job.callMany("a", mails, List.of("a"), c -> c.timeout(DAY))));
    assertEquals(3, warnings.with("too old").size());
    assertEquals(
        Map.of("Kind", "sleep", "Name", "a"), inOldCluster(job -> job.wait("a", DAY)).get("Wait"));
    assertFails(
        GiveUp.class,
        () -> inOldCluster(job -> job.step("a", () -> job.send(mails, "a"))),
        "invalid_step: job.send is inside a step",
        "too old");
  }

  @Test
  void rollbackOptionsAwaitTheUpgrade() throws Exception {
    var delay = Map.of("DelaySeconds", 60);
    assertEquals(delay, inOldCluster(job -> step(job, "a", o -> o.onRollback(mails, "a"))));
    assertEquals(
        delay, inOldCluster(job -> job.callMany("a", mails, List.of("a"), c -> c.commit())));
    assertEquals(List.of(), events);
  }

  @Test
  void turnIdPeeksIfTheDeliveryLacksTheRestarts() throws Exception {
    var sent =
        run(
            (text, job) ->
                text.equals("a") ? job.restart("b") : job.waitFor("end", String.class, DAY));
    untilWaiting(sent, "end");
    var level4 = new Delivery(StepRules.STANDARD, false, 0);
    var job = new Job(jobs, Fields.of(Map.of("MessageId", sent.id())), null, level4);
    assertEquals(sent.id() + "-1", job.turnId());
  }

  private void assertInvalid(String text, Consumer<Job> work) {
    var result = TestRun.of(jobs, Handler.of((data, job) -> work.accept(job))).run("a");
    assertContains(result.error().orElseThrow().getMessage(), "invalid_step:", text);
  }

  private Map<String, Object> inOldCluster(Consumer<Job> work) throws Exception {
    var host = new Rehearsal(0, Codec.standard(), List.of(), Map.of());
    var handling =
        new Handling<>(jobs, Handler.of((data, job) -> work.accept(job)), List.of(), List.of());
    return handling
        .attempt(new Job(jobs, Fields.of(Map.of()), host, StepRules.OLD_CLUSTER))
        .fields();
  }
}
