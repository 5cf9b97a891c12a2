package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.InTransactionException;
import com.github.fastqueue.Recording;
import com.github.fastqueue.spring.SendInTransactionTest.Service;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.transaction.annotation.Transactional;

/** In the transaction of a test, a send is refused only where production would refuse it. */
@SpringJUnitConfig({
  TransactionTest.Subclasses.class,
  FollowUpTest.Manager.class,
  Service.class,
  FastQueueAutoConfiguration.class
})
@Transactional
class TransactionalTestTest {
  @Test
  void onlyATransactionOfTheApplicationCounts(
      @Autowired FastQueue client, @Autowired Service service) {
    var jobs = client.textQueue("jobs");
    try (var recording = new Recording(client)) {
      jobs.send("from the test");
      assertThatThrownBy(() -> service.write(() -> jobs.send("early")))
          .isInstanceOf(InTransactionException.class);
      assertThat(recording.sends(jobs)).containsExactly("from the test");
    }
  }
}
