package com.github.fastqueue;

import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Gives each test of JUnit a real node without queues, as a parameter of the type {@link FastQueue}
 * or {@link TestNode}. Use it with {@code @ExtendWith(FastQueueExtension.class)}.
 *
 * <p>All tests of a JVM share the node, so they must not run in parallel.
 */
public final class FastQueueExtension implements BeforeEachCallback, ParameterResolver {
  private static TestNode shared; // the JVM's shutdown ends it

  /** JUnit calls it. */
  public FastQueueExtension() {}

  @Override
  public void beforeEach(ExtensionContext context) {
    node().reset();
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    return type == FastQueue.class || type == TestNode.class;
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == TestNode.class ? node() : node().client();
  }

  private static synchronized TestNode node() {
    if (shared == null) {
      shared = TestNode.start();
    }
    return shared;
  }
}
