package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.io.TempDir;

/** Runs an application that ends its JVM in a process of its own. */
abstract class ProcessFixture extends Fixture {
  static final String CLASS_PATH = System.getProperty("java.class.path");

  @TempDir Path folder;

  String java(int exitCode, String classPath, String... arguments) throws Exception {
    Path log = folder.resolve("log");
    String java = System.getProperty("java.home") + "/bin/java";
    var builder = new ProcessBuilder(java, "-XX:TieredStopAtLevel=1", "-cp", classPath);
    builder.command().addAll(List.of(arguments));
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder.environment().put("FASTQUEUE_URL", NODE.url());
    builder.environment().put("FASTQUEUE_API_KEY", NODE.apiKey());
    Process process = builder.redirectErrorStream(true).redirectOutput(log.toFile()).start();
    try {
      assertThat(process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS)).isTrue();
    } finally {
      process.destroyForcibly().waitFor();
    }
    assertThat(process.exitValue()).as(Files.readString(log)).isEqualTo(exitCode);
    return Files.readString(log);
  }
}
