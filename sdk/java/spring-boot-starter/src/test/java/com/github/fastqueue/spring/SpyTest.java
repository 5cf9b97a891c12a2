package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.mockito.Mockito;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.bean.override.mockito.MockitoSpyBean;

/** Jobs reach the spy that a test puts in the place of a listener's bean. */
@Tag("slow")
@DirtiesContext
@AutoConfigureTestNode
@ImportAutoConfiguration(FastQueueAutoConfiguration.class)
@SpringBootTest(classes = SpyTest.Greeter.class)
class SpyTest {
  static class Greeter {
    @FastQueueListener(queue = "hello")
    String greet(String name) {
      return "Hello, " + name;
    }
  }

  @MockitoSpyBean Greeter greeter;

  @Test
  void spyGetsTheJob(@Autowired FastQueue client) {
    Mockito.doReturn("stubbed").when(greeter).greet("Ada");
    var job = client.queue("hello", String.class).send("Ada", o -> o.keep(Duration.ofMinutes(1)));
    assertThat(job.result(Duration.ofMinutes(1))).isEqualTo("stubbed");
  }
}
