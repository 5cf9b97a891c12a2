package com.github.fastqueue.internal.worker;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

class WorkerNameTest {
  @Test
  void longHostLeavesRoomForTheRelease() {
    assertEquals(
        "é".repeat(39) + "/4194304@" + "r".repeat(40),
        WorkerName.of("é".repeat(100), 4194304, "r".repeat(41)));
  }

  @Test
  void longReleaseKeepsItsEnd() {
    assertEquals(
        "h/1@" + "😀".repeat(8) + ":1.42.0", WorkerName.of("h", 1, "😀".repeat(20) + ":1.42.0"));
  }
}
