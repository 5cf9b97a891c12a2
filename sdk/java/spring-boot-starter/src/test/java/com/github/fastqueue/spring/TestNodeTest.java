package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Each context of a test has a node of its own. */
@Tag("slow")
class TestNodeTest extends Fixture {
  @AutoConfigureTestNode
  static class Application {
    @FastQueueListener(queue = "${q}")
    int identity() {
      return System.identityHashCode(this);
    }
  }

  @Test
  void cachedContextTakesNoJobsAndItsNodeEndsWithIt() {
    var both = List.of(start(Application.class), start(Application.class));
    for (var context : both) {
      var jobs = context.getBean(FastQueue.class).queue(name, int.class, int.class);
      for (var job : jobs.sendMany(List.of(1, 2, 3, 4), o -> o.keep(PATIENCE))) {
        assertThat(job.result(PATIENCE))
            .isEqualTo(System.identityHashCode(context.getBean(Application.class)));
      }
    }
    var client = both.get(0).getBean(FastQueue.class);
    both.get(0).close();
    assertThatThrownBy(client::cluster).isInstanceOf(FastQueueException.Unavailable.class);
  }
}
