package com.github.fastqueue.internal.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.Support;
import com.github.fastqueue.internal.run.DeliveryInfo;
import com.github.fastqueue.internal.run.Ending;
import com.github.fastqueue.internal.run.JobRun;
import com.github.fastqueue.internal.util.Fields;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** How the sizes of batches follow their outcomes, in simulated time. */
class BatchSizesTest {
  private static final Ending SNOOZE = Ending.returned(Map.of("DelaySeconds", 60));
  private static final Ending FAILURE = Ending.failure("down");

  private final JobQueue<String, String> queue = FastQueue.create().textQueue("jobs");
  private final Lease fresh = lease(1, false);
  private final Lease retry = lease(8, false);
  private final BatchSizes sizes = new BatchSizes(1000);

  private Lease lease(int attempt, boolean isLast) {
    var system = Map.of("ApproximateReceiveCount", attempt);
    var message = Fields.of(Map.of("SystemAttributes", system, isLast ? "Confirm" : "-", true));
    return new Lease(
        new JobRun(Support.refOf(queue), message, null, DeliveryInfo.SIMULATED), 0, 0, 0);
  }

  private void end(int times, Lease lease, Ending ending, double now) {
    for (int i = 0; i < times; i++) {
      sizes.record(List.of(lease), List.of(ending), now);
    }
  }

  @Test
  void retriesGrowUntilABatchFails() {
    end(8, fresh, Ending.DELETE, 0);
    end(3, retry, Ending.DELETE, 0);
    assertEquals(1, sizes.of(retry));
    end(1, retry, Ending.DELETE, 0);
    assertEquals(2, sizes.of(retry));
    end(36, retry, Ending.DELETE, 0);
    assertEquals(1000, sizes.of(retry));
    assertEquals(1, sizes.of(lease(2, true)));
    end(1, retry, FAILURE, 0);
    assertEquals(List.of(1, 250), List.of(sizes.of(retry), sizes.of(lease(2, false))));
  }

  @Test
  void snoozesHalveAndSuccessesRestore() {
    for (int minute = 0; minute < 10; minute++) {
      assertEquals(minute < 5 ? 1000 : 500, sizes.of(fresh));
      end(1, fresh, SNOOZE, 60 * minute);
    }
    assertEquals(List.of(250, 250), List.of(sizes.of(fresh), sizes.of(lease(2, false))));
    end(8, fresh, Ending.DELETE, 600);
    assertEquals(1000, sizes.of(fresh));
  }

  @Test
  void limitOnRequestsShrinksNoBatch() {
    for (int minute = 0; minute < 10; minute++) {
      end(3, fresh, Ending.DELETE, 60 * minute);
      end(50, fresh, SNOOZE, 60 * minute + 1);
      assertEquals(1000, sizes.of(fresh));
    }
  }
}
