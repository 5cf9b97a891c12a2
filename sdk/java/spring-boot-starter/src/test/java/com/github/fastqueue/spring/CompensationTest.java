package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.GiveUp;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobHandle;
import com.github.fastqueue.JobQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;

/** A listener's GiveUp sends the compensations, and a payload that the starter rejects does not. */
class CompensationTest extends Fixture {
  private final JobQueue<String, String> refunds = create(name + "-refunds", 1);

  static class Checkout {
    @FastQueueListener(queue = "${q}")
    public void checkout(Integer order) {
      throw new GiveUp("sold_out");
    }
  }

  @Test
  void onlyTheListenerRollsBack() {
    JobHandle<String> valid = queue.send("1");
    JobHandle<String> invalid = queue.send("null");
    queue.work(this::charge, o -> o.untilEmpty());
    start(Checkout.class);
    valid.signal("approval", "");
    invalid.signal("approval", "");

    assertThatThrownBy(() -> valid.result(PATIENCE)).hasMessageContaining("rolled back: sold_out");
    assertThat(reasonOfDeath(invalid)).startsWith("invalid_payload");
    var sent = new CopyOnWriteArrayList<String>();
    refunds.work((body, job) -> String.valueOf(sent.add(body)), o -> o.untilEmpty());
    assertThat(sent).containsExactly("1");
  }

  private String charge(String order, Job job) {
    job.step("charge", () -> {}, o -> o.onRollback(refunds, order));
    return job.waitFor("approval", String.class, null);
  }
}
