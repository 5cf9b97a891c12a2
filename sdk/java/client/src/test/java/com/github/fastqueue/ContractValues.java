package com.github.fastqueue;

import java.math.BigDecimal;
import java.time.Instant;
import java.time.OffsetDateTime;

/** Returns each typed payload as the result, for systemtest/producers/values_test.go. */
final class ContractValues {
  record Values(OffsetDateTime at, Instant instant, long whole, double real, BigDecimal price) {}

  private ContractValues() {}

  public static void main(String[] args) {
    FastQueue.create().queue(args[0], Values[].class, Values[].class).work((values, job) -> values);
  }
}
