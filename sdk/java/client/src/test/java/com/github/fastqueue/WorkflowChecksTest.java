package com.github.fastqueue;

import static com.github.fastqueue.Support.assertContains;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.HandlerRunner;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Fields;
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
  void deliveryWithoutALevelBeginsNothing() throws Exception {
    List<Consumer<Job>> beginnings =
        List.of(
            job -> step(job, "a", o -> {}),
            job -> step(job, "a", o -> o.onRollback(mails, "a")),
            job -> job.wait("a", DAY),
            job -> job.waitAny(List.of("a", "b"), String.class, DAY),
            job -> job.call("a", mails, "a"),
            job -> job.restart("b"));
    for (Consumer<Job> beginning : beginnings) {
      assertEquals(Ending.returned(Map.of("DelaySeconds", 60)), inOldCluster(beginning));
    }
    assertEquals(List.of(), events);
    assertEquals(beginnings.size(), warnings.with("Finish the upgrade of the cluster").size());
    assertEquals(Ending.DELETE, inOldCluster(job -> {}));
  }

  private void assertInvalid(String text, Consumer<Job> work) {
    var result = TestRun.of(jobs, Handler.of((data, job) -> work.accept(job))).run("a");
    assertContains(result.error().orElseThrow().getMessage(), "invalid_step:", text);
  }

  private Ending inOldCluster(Consumer<Job> work) throws Exception {
    var host = new FakeCluster(0, Codec.standard(), List.of(), Map.of());
    var handling =
        new HandlerRunner<>(
            jobs.ref, Handler.of((data, job) -> work.accept(job)), List.of(), List.of());
    var frame = Fields.of(Map.of("Workflow", true, "Rollbacks", true, "Edition", 2));
    return handling.attempt(
        new JobRun(jobs.ref, Fields.of(Map.of()), host, DeliveryInfo.of(frame)));
  }
}
