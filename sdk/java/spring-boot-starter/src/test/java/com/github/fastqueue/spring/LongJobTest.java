package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import com.github.fastqueue.SendOptions.IfExists;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Bean;

/** A listener with live output, whose queue a bean declares as interruptible. */
class LongJobTest extends Fixture {
  static class Queues {
    @Bean
    JobQueue<String, String> builds(FastQueue client, @Value("${q}") String name) {
      return client.textQueue(name).create(s -> s.interruptible(true));
    }
  }

  static class Builder {
    @FastQueueListener(queue = "${q}", text = true)
    String build(String commit, Job job) throws InterruptedException {
      job.output("building " + commit);
      Thread.sleep(commit.equals("old") ? 2 * PATIENCE.toMillis() : 0);
      return commit;
    }
  }

  @Test
  void newBuildInterruptsTheListenerOfTheOldOne() {
    queue.delete();
    start(Queues.class, Builder.class);
    var old = queue.send("old", o -> o.key("main"));
    var output = old.output(0, PATIENCE).iterator();
    assertThat(output.next().text()).isEqualTo("building old");
    var next = queue.send("new", o -> o.key("main").ifExists(IfExists.REPLACE));
    assertThat(next.result(PATIENCE)).isEqualTo("new");
    assertThat(output.hasNext()).isFalse();
    assertThat(old.status().state()).isEqualTo(JobStatus.State.CANCELLED);
  }
}
