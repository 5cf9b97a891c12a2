package com.github.fastqueue;

import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;

/** Gives the queues and the worker of {@link WorkflowFixture} edition 2. */
abstract class EditionFixture extends WorkflowFixture {
  FastQueue client;

  @BeforeEach
  void chooseEdition(TestNode node) {
    client = FastQueue.create(o -> o.url(node.url()).apiKey(node.apiKey()).edition(2));
    jobs = client.textQueue("jobs").update(s -> s.edition(2));
    mails = client.textQueue("mails").update(s -> s.edition(2));
  }

  @AfterEach
  void clearModes() {
    System.clearProperty("fastqueue.strict");
    System.clearProperty("fastqueue.silence");
  }
}
