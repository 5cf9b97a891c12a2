package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.JobStatus;
import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.ApplicationRunner;
import org.springframework.boot.SpringApplicationAotProcessor;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;

/** The check ends its JVM, so it runs in a process of its own. */
class ListenerCheckTest extends ProcessFixture {
  private static final String MAIN = CheckedProgram.class.getName();

  static class Orders {
    @Value("${step:charge}")
    String step;

    @FastQueueListener(queue = "${q}")
    String order(Job job) {
      job.step(step, () -> System.out.println("EFFECT of a step"));
      return job.waitFor("approval", String.class, Duration.ofDays(1));
    }
  }

  @Import(Orders.class)
  @ImportAutoConfiguration(FastQueueAutoConfiguration.class)
  static class Application {
    @Bean
    JobQueue<String, String> orders(FastQueue client, @Value("${q}") String name) {
      return client.textQueue(name).update(s -> s.maxAttempts(9));
    }

    @Bean
    ApplicationRunner runner() {
      return arguments -> System.out.println("EFFECT of a runner");
    }
  }

  @Test
  void exitCodeTellsWhetherTheCodeFitsAndNothingChanges() throws Exception {
    var old = start(Orders.class);
    var waiting = queue.send("1");
    eventually(() -> assertThat(waiting.status().waiting()).isPresent());
    old.close();
    var ready = queue.send("2");

    assertThat(check("--step=charge", 0)).contains("checked 1 of 1").doesNotContain("EFFECT");
    assertThat(check("--step=pay", 1))
        .contains(waiting.id(), "code_changed: step \"pay\" is new")
        .doesNotContain("EFFECT");
    assertThat(ready.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(queue.details()).containsEntry("max_attempts", 1L);
  }

  @Test
  void checkThatSeesNothingFails() throws Exception {
    assertThat(check("--fastqueue.listeners.enabled=false", 1)).contains("no listener");
    assertThat(check("--fastqueue.api-key=wrong", 1)).contains("cannot be checked");
  }

  @Test
  void applicationBuiltAheadOfTimeReadsThePropertyAtItsStart() throws Exception {
    String built = buildAheadOfTime();
    var ready = queue.send("1");
    String output =
        java(
            0,
            built,
            "-Dspring.aot.enabled=true",
            MAIN,
            "--fastqueue.check.enabled=true",
            "--q=" + name);
    assertThat(output).contains("The check has passed.").doesNotContain("EFFECT");
    assertThat(ready.status().state()).isEqualTo(JobStatus.State.READY);
  }

  @Test
  void checkThatIsOffLeavesTheApplicationAlone() {
    set("fastqueue.check.enabled=off");
    start(Orders.class).start(); // this also starts the beans that have not started by themselves
    var sent = queue.send("1");
    eventually(() -> assertThat(sent.status().waiting()).isPresent());
  }

  /** Does the work of Boot's goal process-aot, and returns the class path with its result. */
  private String buildAheadOfTime() throws Exception {
    String out = folder.resolve("aot").toString();
    String processor = SpringApplicationAotProcessor.class.getName();
    java(0, CLASS_PATH, processor, MAIN, out, out, out, "group", "artifact");
    String classPath = out + File.pathSeparator + CLASS_PATH;
    var arguments = new ArrayList<>(List.of("-proc:none", "-cp", classPath));
    try (var files = Files.walk(folder)) {
      files.map(Path::toString).filter(file -> file.endsWith(".java")).forEach(arguments::add);
    }
    var compiler = ToolProvider.getSystemJavaCompiler();
    assertThat(compiler.run(null, null, null, arguments.toArray(String[]::new))).isZero();
    return classPath;
  }

  private String check(String argument, int exitCode) throws Exception {
    return java(
        exitCode, CLASS_PATH, MAIN, "--fastqueue.check.enabled=true", "--q=" + name, argument);
  }
}
