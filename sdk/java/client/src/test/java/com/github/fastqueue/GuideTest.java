package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import javax.tools.ToolProvider;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/** Compiles and runs the programs of docs/java.md without Spring, and those in resources/guide. */
@ExtendWith(FastQueueExtension.class)
class GuideTest {
  private static final Pattern PROGRAM =
      Pattern.compile("(?s)```java\n(// (\\w+)\\.java\n.*?)```(?:\n```text\n(.*?)```)?");

  @TempDir Path folder;

  private final Map<String, String> outputs = new HashMap<>();
  private final List<Process> started = new ArrayList<>();

  @AfterEach
  void end() {
    started.forEach(Process::destroyForcibly);
  }

  @Test
  void programsDoWhatTheGuideSays(TestNode node) throws Exception {
    String page = Files.readString(Path.of("../../../docs/java.md"));
    compile(page.substring(page.indexOf("\n## Without Spring\n")));
    assertEquals(Set.of("Jobs", "Work", "Send", "Publish"), outputs.keySet());
    for (String name :
        List.of("Work", "TimedWork")) { // one at a time, so that each must run the jobs
      Process worker = start(node, name);
      assertEquals(outputs.get("Send"), output(start(node, "Send")));
      assertTrue(
          worker.toHandle().destroy()); // unlike that of the process, it leaves the output open
      assertEquals(name.equals("TimedWork"), output(worker).contains(" took "));
    }
    assertEquals(outputs.get("Publish"), output(start(node, "Publish")));
    assertEquals("charge lamp\nrefund lamp\n", output(start(node, "Checkout")));
    node.reset();
    assertEquals(3, runTests("JobsTest", node.client()));
  }

  private void compile(String guide) throws IOException {
    var arguments =
        new ArrayList<>(List.of("-proc:none", "-cp", System.getProperty("java.class.path")));
    arguments.addAll(List.of("-d", folder.toString()));
    for (String name : List.of("Checkout", "TimedWork", "JobsTest")) {
      arguments.add("src/test/resources/guide/" + name + ".java");
    }
    for (MatchResult program : PROGRAM.matcher(guide).results().toList()) {
      outputs.put(program.group(2), program.group(3));
      arguments.add(
          Files.writeString(folder.resolve(program.group(2) + ".java"), program.group(1))
              .toString());
    }
    assertEquals(Pattern.compile("```java").matcher(guide).results().count(), outputs.size());
    assertEquals(
        0,
        ToolProvider.getSystemJavaCompiler()
            .run(null, null, null, arguments.toArray(String[]::new)));
  }

  private Process start(TestNode node, String name) throws IOException {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    String classes = folder + File.pathSeparator + System.getProperty("java.class.path");
    var builder =
        new ProcessBuilder(
            java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classes, name);
    builder.environment().keySet().removeIf(variable -> variable.startsWith("FASTQUEUE_"));
    builder
        .environment()
        .putAll(Map.of("FASTQUEUE_URL", node.url(), "FASTQUEUE_API_KEY", node.apiKey()));
    Process process = builder.start();
    started.add(process);
    return process;
  }

  private static String output(Process process) throws IOException, InterruptedException {
    assertTrue(
        process.waitFor(PATIENCE.toSeconds(), TimeUnit.SECONDS), "the program has not ended");
    assertEquals(
        0, process.exitValue(), new String(process.getErrorStream().readAllBytes(), UTF_8));
    return new String(process.getInputStream().readAllBytes(), UTF_8);
  }

  private int runTests(String name, FastQueue client) throws Exception {
    try (var loader =
        new URLClassLoader(new URL[] {folder.toUri().toURL()}, getClass().getClassLoader())) {
      var constructor = loader.loadClass(name).getDeclaredConstructor();
      constructor.setAccessible(true);
      List<Method> tests =
          Arrays.stream(constructor.getDeclaringClass().getDeclaredMethods())
              .filter(method -> method.isAnnotationPresent(Test.class))
              .toList();
      for (Method test : tests) {
        test.setAccessible(true);
        test.invoke(
            constructor.newInstance(),
            Arrays.copyOf(new Object[] {client}, test.getParameterCount()));
      }
      return tests.size();
    }
  }
}
