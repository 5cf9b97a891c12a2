package com.github.fastqueue.spring;

import com.github.fastqueue.FastQueueException;
import java.util.List;
import org.springframework.beans.factory.BeanCreationException;
import org.springframework.boot.context.properties.bind.UnboundConfigurationPropertiesException;
import org.springframework.boot.diagnostics.FailureAnalysis;
import org.springframework.boot.diagnostics.FailureAnalyzer;
import org.springframework.core.Ordered;
import org.springframework.core.annotation.Order;

/**
 * Explains a start that fails for an unknown property, or for a call of the client in a bean. It
 * goes before Boot's analyzer, which would print the value of a misspelled API key.
 */
@Order(Ordered.HIGHEST_PRECEDENCE)
final class SetupAnalyzer implements FailureAnalyzer {
  @Override
  public FailureAnalysis analyze(Throwable failure) {
    String bean = null;
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof BeanCreationException creation) {
        bean = creation.getBeanName();
      } else if (cause instanceof UnboundConfigurationPropertiesException unbound) {
        return unknownProperties(unbound);
      } else if (bean != null && cause instanceof FastQueueException error) {
        String problem = "The bean " + bean + " cannot be created: " + error.getMessage();
        return new FailureAnalysis(problem + advice(error), null, error);
      }
    }
    return null;
  }

  private static FailureAnalysis unknownProperties(UnboundConfigurationPropertiesException error) {
    List<String> names =
        error.getUnboundProperties().stream()
            .map(property -> property.getName().toString())
            .filter(name -> name.startsWith("fastqueue."))
            .toList();
    if (names.isEmpty()) {
      return null;
    }
    return new FailureAnalysis(
        "FastQueue does not know the properties " + names + ".",
        "Correct their names, or give properties of your own another prefix.",
        error);
  }

  private static String advice(FastQueueException error) {
    if (error instanceof FastQueueException.Auth) {
      return "\nCheck fastqueue.api-key.";
    }
    return error instanceof FastQueueException.Unavailable
        ? "\nCheck fastqueue.url, or wait longer with fastqueue.retry-timeout."
        : "";
  }
}
