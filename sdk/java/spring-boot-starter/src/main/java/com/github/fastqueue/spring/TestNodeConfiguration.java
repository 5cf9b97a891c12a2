package com.github.fastqueue.spring;

import com.github.fastqueue.TestNode;
import org.springframework.context.annotation.Bean;

/** It has no stereotype, so that no component scan starts a node. */
final class TestNodeConfiguration {
  @Bean
  TestNode fastQueueTestNode() {
    return TestNode.start();
  }
}
