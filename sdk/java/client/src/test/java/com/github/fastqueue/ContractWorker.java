package com.github.fastqueue;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Log;
import com.github.fastqueue.internal.util.Threads;
import com.github.fastqueue.internal.worker.SharedSlots;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** The program for systemtest/contract, whose doc.go describes it. */
final class ContractWorker {
  static final FastQueue CLIENT = FastQueue.create();

  private final Job job;
  private final String name;
  private final JobQueue<String, String> first;

  private ContractWorker(Job job, String name, JobQueue<String, String> first) {
    this.job = job;
    this.name = name;
    this.first = first;
  }

  /** Lets other classes add actions. The upgrade tests compile this file alone. */
  interface Actions {
    String handle(String body, Job job, JobQueue<String, String> first) throws Exception;
  }

  public static void main(String[] args) {
    work(args, ContractWorker::handle);
  }

  static void work(String[] args, Actions actions) {
    List<String> flags = List.of(args).subList(5, args.length);
    int slots = Integer.parseInt(args[1]);
    List<Duration> times =
        List.of(args).subList(2, 5).stream().map(Long::parseLong).map(Duration::ofSeconds).toList();
    var worker = new Worker();
    if (flags.contains("shared")) {
      worker.concurrency(slots);
    }
    if (flags.contains("in-order")) {
      worker.inOrder();
    }
    if (flags.contains("long-turns")) {
      SharedSlots.soon *= 40;
    }
    if (flags.contains("until-empty")) {
      worker.untilEmpty();
    }
    List<JobQueue<String, String>> queues =
        Arrays.stream(args[0].split(",")).map(CLIENT::textQueue).toList();
    Consumer<WorkOptions> configure =
        o -> {
          if (!flags.contains("shared")) {
            o.concurrency(slots);
          }
          if (flags.contains("keep-slot")) {
            o.keepSlot();
          }
          List<Consumer<Duration>> options =
              List.of(o::visibilityTimeout, o::timeLimit, o::drainTime);
          IntStream.range(0, 3)
              .filter(i -> !times.get(i).isZero())
              .forEach(i -> options.get(i).accept(times.get(i)));
        };
    if (flags.contains("batch")) {
      int size = Integer.parseInt(flags.get(1));
      Duration wait = Duration.ofMillis(Long.parseLong(flags.get(2)));
      var queue = CLIENT.queue(args[0], String.class, String.class);
      worker.addBatch(queue, size, wait, (bodies, jobs) -> batch(bodies, jobs, queue), configure);
    } else {
      for (JobQueue<String, String> queue : queues) {
        worker.add(queue, (body, job) -> actions.handle(body, job, queues.get(0)), configure);
      }
    }
    worker.run();
  }

  static String handle(String body, Job job, JobQueue<String, String> first) throws Exception {
    String[] words = body.lines().findFirst().orElseThrow().split(" ", 2);
    var running = new ContractWorker(job, words[0], first);
    running.say("begin", ProcessHandle.current().pid());
    return running.act(words[1]);
  }

  private static List<Object> batch(
      List<String> bodies, List<Job> jobs, JobQueue<String, String> queue) throws Exception {
    List<String> names = bodies.stream().map(body -> body.split(" ", 2)[0]).toList();
    System.out.writeBytes(("batch " + String.join(" ", names) + "\n").getBytes(UTF_8));
    List<Object> results = new ArrayList<>();
    for (int i = 0; i < jobs.size(); i++) {
      var running = new ContractWorker(jobs.get(i), names.get(i), queue);
      String action = bodies.get(i).split(" ", 2)[1];
      if (action.startsWith("raise ")) {
        results.add(running.act(action.split(" ", 2)[1]));
      } else if (!action.equals("omit")) {
        try {
          results.add(running.act(action));
        } catch (IOException | RuntimeException e) {
          results.add(e);
        }
      }
    }
    return results;
  }

  private void say(String event, Object... words) {
    String line =
        event
            + " "
            + name
            + Arrays.stream(words).map(word -> " " + word).collect(Collectors.joining());
    System.out.writeBytes((line + "\n").getBytes(UTF_8));
  }

  private String act(String text) throws Exception {
    String[] words = text.split(" ", 2);
    try {
      return act(words[0], words.length > 1 ? words[1] : "");
    } catch (InterruptedException e) {
      say("told");
      throw e;
    }
  }

  private String act(String action, String argument) throws Exception {
    switch (action) {
      case "ok" -> {}
      case "give-up" -> throw new GiveUp(argument);
      case "snooze" -> throw new RetryAfter(Duration.ofSeconds(1));
      case "ask" -> ask(argument.split(" ", 3));
      case "restart" -> job.restart(argument);
      case "progress" -> job.progress(argument);
      case "fail" -> throw new IOException(argument);
      case "panic" -> throw new AssertionError("panic");
      case "crash" -> new ProcessBuilder("sh", "-c", "kill -9 $PPID; sleep 1").start().waitFor();
      case "sleep" -> Thread.sleep(1000 * Long.parseLong(argument));
      case "spawn" -> spawn(argument);
      case "wait" -> {
        while (!Files.exists(Path.of(argument))) {
          Thread.sleep(50);
        }
      }
      case "block" -> block(argument);
      case "follow" -> job.send(first, name + "-next ok");
      case "continue" -> job.send(first, name + "-next ok", o -> o.key(name));
      case "send" -> {
        String[] words = argument.split(" ", 2);
        for (int i = 1; i <= Integer.parseInt(words[1]); i++) {
          job.send(CLIENT.textQueue(words[0]), name + "-" + i + " ok");
        }
      }
      case "history" -> failWithHistory();
      case "report" -> report(Path.of(argument));
      case "flow" -> {
        run(JsonParser.parseString(argument));
        say("end");
      }
      case "output" -> job.output(argument + "\n");
      case "spill" -> {
        job.output(argument + "\n");
        throw new IOException("spilled");
      }
      case "chatter" -> chatter(Path.of(argument));
      case "flood" -> {
        IntStream.range(0, Integer.parseInt(argument))
            .forEach(i -> job.output("€".repeat(341) + "\n"));
        job.output("last\n");
      }
      case "linger" -> {
        linger(argument);
        throw new IOException("lingered");
      }
      case "persist" -> linger(argument);
      case "result", "large", "binary" -> {}
      default -> throw new IllegalArgumentException(action);
    }
    return switch (action) {
      case "result", "follow" -> argument;
      case "large" -> "x".repeat(Integer.parseInt(argument));
      case "binary" -> "\ud800";
      default -> null;
    };
  }

  private static void ask(String[] words) throws IOException {
    var api = (HttpURLConnection) URI.create(words[0]).toURL().openConnection();
    if (api.getResponseCode() != 429) {
      return;
    }
    Duration delay = Duration.ofSeconds(api.getHeaderFieldInt("Retry-After", 0));
    var reason = new IOException("limited");
    var retry = words[2].equals("snooze") ? new RetryAfter(delay) : new RetryAfter(delay, reason);
    RetryAfter pause = words[1].equals("group") ? retry.pauseGroup() : retry.pauseQueue();
    throw words[2].equals("nested") ? new IllegalStateException("other", pause) : pause;
  }

  private static void block(String seconds) {
    new CompletableFuture<Void>()
        .completeOnTimeout(null, Long.parseLong(seconds), TimeUnit.SECONDS)
        .join();
    var _ = Thread.interrupted(); // the work is done, even if it was told to end
  }

  /** It asks the job, because the thread of a batch is interrupted only with its last job. */
  private void linger(String seconds) {
    while (!job.cancelled()) {
      LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
    }
    say("told");
    block(seconds);
    say("left");
  }

  private void chatter(Path file) throws InterruptedException {
    for (int i = 1; !Files.exists(file); i++) {
      job.output(i + "\n");
      Thread.sleep(10);
    }
    job.output("last\n");
  }

  private void spawn(String seconds) throws Exception {
    Process child = new ProcessBuilder("sleep", seconds).start();
    say("child", child.pid());
    if (child.waitFor() != 0) {
      throw new IOException("the child has failed");
    }
  }

  private void failWithHistory() throws IOException {
    int count = job.failures().size();
    Matcher error =
        Pattern.compile("failure-\\d+")
            .matcher(count == 0 ? "" : job.failures().get(count - 1).error());
    say(
        "history",
        job.lastAttempt(),
        count,
        job.diedIn().orElse("-"),
        error.find() ? error.group() : "-");
    throw new IOException("failure-" + (count + 1));
  }

  private void report(Path file) throws InterruptedException {
    for (int i = 1; !Files.exists(file); i++) {
      job.progress(String.valueOf(i));
      Thread.sleep(1);
    }
    job.progress("last");
    say("reported");
    Thread.sleep(600_000);
  }

  private void run(JsonElement operations) throws Exception {
    for (JsonElement one : operations instanceof JsonArray list ? list : new JsonArray()) {
      if (one.isJsonObject()) {
        run(Fields.parse(one.toString()));
      } else {
        act(one.getAsString());
      }
    }
  }

  private void run(Fields op) throws Exception {
    String step = op.text("name");
    Duration time = op.has("seconds") ? Duration.ofSeconds(op.number("seconds")) : null;
    switch (op.text("op")) {
      case "step" -> step(op, time);
      case "wait" -> {
        job.wait(step, time);
        say("got", step, "null");
      }
      case "wait_for" -> say("got", step, Json.write(job.waitFor(step, Object.class, time)));
      case "wait_any" -> {
        var signal = job.waitAny(op.texts("items"), Object.class, null);
        say("got", signal.name(), Json.write(signal.value()));
      }
      case "call", "call_many" -> say("got", step, "[" + String.join(",", call(op)) + "]");
      case "has" -> say("has", step, job.has(step));
      case "try" -> {
        try {
          run(op.value("do"));
        } catch (FlowFailure e) {
          say(
              "caught",
              e instanceof StepFailed ? "step" : e instanceof SignalTimeout ? "timeout" : "child",
              e.name());
          run(op.value("else"));
          if (op.flag("errors")) {
            throw e;
          }
        }
      }
      case "swallow" -> swallow(op);
      case "start" -> {
        Threads.start("background", () -> swallow(op));
        Thread.sleep(time == null ? 300 : time.toMillis());
      }
      case "race" -> race(op, time);
      case "if" -> run(op.value(Files.exists(Path.of(op.text("file"))) ? "do" : "else"));
      default -> throw new IllegalArgumentException(op.text("op"));
    }
  }

  private void step(Fields op, Duration timeout) {
    Object value =
        job.step(
            op.text("name"),
            Object.class,
            () -> {
              say("run", op.text("name"), job.lastAttempt());
              run(op.value("do"));
              if (op.has("special")) {
                return op.text("special").equals("lossy") ? new int[] {1, 2} : Double.NaN;
              }
              return op.has("size") ? "x".repeat(op.count("size")) : op.toMap().get("value");
            },
            o -> {
              o.attempts(op.count("attempts")).timeout(timeout);
              if (op.has("queue")) {
                o.onRollback(CLIENT.textQueue(op.text("queue")), op.text("name"));
              }
              if (op.has("commit")) {
                o.commit();
              }
            });
    say(
        "got",
        op.text("name"),
        op.has("size")
            ? ((String) value).length()
            : op.has("special") ? value instanceof List : Json.write(value));
  }

  private List<String> call(Fields op) {
    JobQueue<String, String> queue = CLIENT.textQueue(op.text("queue"));
    Consumer<SendOptions> options = o -> o.group(op.optional("group").orElse(null));
    List<String> items = op.texts("items");
    List<String> results;
    if (op.text("op").equals("call")) {
      results = List.of(job.call(op.text("name"), queue, items.get(0), options));
    } else if (op.flag("errors") || op.has("group")) {
      results =
          job.callEach(op.text("name"), queue, Message.all(items, options)).stream()
              .map(end -> op.flag("errors") && end.failure().isPresent() ? "failed" : end.get())
              .toList();
    } else {
      results = job.callMany(op.text("name"), queue, items);
    }
    return results.stream().map(result -> result.isEmpty() ? "null" : result).toList();
  }

  private void race(Fields op, Duration limit) throws Exception {
    var branch = new Thread(() -> swallow(op), "race");
    branch.setDaemon(true);
    branch.start();
    branch.join(limit.toMillis());
    if (branch.isAlive()) {
      branch.interrupt();
      run(op.value("else"));
    }
  }

  private void swallow(Fields op) {
    try {
      run(op.value("do"));
    } catch (Throwable error) {
      Log.debug("swallowed " + error);
    }
  }
}
