package com.github.fastqueue;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Threads;
import java.io.IOException;
import java.net.UnixDomainSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.function.Consumer;

/** ContractWorker with the action "program". The methods for instructions return the next state. */
final class ContractProgram {
  private final Job job;
  private final String name;
  private final String socket;
  private int earlierRuns;

  private ContractProgram(Job job, String name, String socket) {
    this.job = job;
    this.name = name;
    this.socket = socket;
  }

  public static void main(String[] args) {
    ContractWorker.work(args, ContractProgram::handle);
  }

  private static String handle(String body, Job job, JobQueue<String, String> first)
      throws Exception {
    String[] words = body.split(" ", 4);
    if (!words[1].equals("program")) {
      return ContractWorker.handle(body, job, first);
    }
    var program = new ContractProgram(job, words[0], words[3]);
    return String.valueOf(program.run(Integer.parseInt(words[2])));
  }

  private static int mix(int state, int value) {
    return (state * 31 + value) % 1_000_003;
  }

  private int run(int state) throws Exception {
    String[] answer = ask(name, state).split(" ", 2);
    earlierRuns = Integer.parseInt(answer[0]);
    return block(Fields.parse("{\"do\":" + answer[1] + "}").list("do"), "", state);
  }

  private String ask(String what, int state) throws IOException {
    long pid = ProcessHandle.current().pid();
    String request = "%s %s %s %s %s\n".formatted(name, what, state, job.id(), pid);
    try (var service = SocketChannel.open(UnixDomainSocketAddress.of(socket))) {
      service.write(UTF_8.encode(request));
      String answer = new String(Channels.newInputStream(service).readAllBytes(), UTF_8);
      return switch (answer) {
        case "fail" -> throw new IOException("planned");
        case "give-up" -> throw new GiveUp("planned");
        default -> answer;
      };
    }
  }

  private int block(List<Fields> all, String suffix, int state) throws Exception {
    for (Fields op : all) {
      state = one(op, suffix, state);
    }
    return state;
  }

  private int one(Fields op, String suffix, int state) throws Exception {
    String step = op.text("name") + suffix;
    return switch (op.text("op")) {
      case "step" -> {
        Consumer<StepOptions> options = o -> o.attempts(op.count("attempts")).timeout(limitOf(op));
        String answer = job.step(step, String.class, () -> work(op, suffix, state), options);
        yield mix(state, Integer.parseInt(answer.split(" ", 2)[1]));
      }
      case "wait" -> {
        job.wait(op.text("name"), Duration.ZERO, o -> o.stoppable(!op.flag("unstoppable")));
        yield state;
      }
      case "signal" -> signal(op, step, state);
      case "message" -> {
        String text = job.waitFor("message", String.class, Duration.ZERO);
        yield mix(state, Integer.parseInt(text.split(" ", 4)[2]));
      }
      case "send" -> {
        send(op, suffix, state);
        yield state;
      }
      case "stop" -> {
        ask(step, state);
        yield state;
      }
      case "restart" -> {
        ask(step, state);
        yield job.<Integer>restart(body(".r", state));
      }
      case "if" -> block(op.list(state % 2 == 0 ? "do" : "else"), suffix, state);
      case "loop" -> {
        int next = state;
        for (int turn = 0; turn < op.count("times"); turn++) {
          next = block(op.list("do"), suffix + "." + turn, next);
        }
        yield next;
      }
      case "try" -> compensating(op, suffix, state);
      case "parallel" -> parallel(op.list("do"), suffix, state);
      case "call" -> call(op, suffix, state);
      default -> throw new IllegalArgumentException(op.text("op"));
    };
  }

  private static JobQueue<String, String> queueOf(Fields op) {
    return ContractWorker.CLIENT.textQueue(op.text("queue"));
  }

  private static Duration limitOf(Fields op) {
    if (!op.has("seconds")) {
      return null;
    }
    return Duration.ofMillis(Math.round(1000 * op.value("seconds").getAsDouble()));
  }

  private static int causeOf(RuntimeException failure) {
    if (failure instanceof Stopped stopped) {
      return 2 + stopped.reason().length();
    }
    return failure instanceof ChildFailed child && child.reason().equals("timeout") ? 1 : 0;
  }

  private String body(String ending, int state) {
    return name + ending + " program " + state + " " + socket;
  }

  private String work(Fields op, String suffix, int state) throws Exception {
    String step = op.text("name") + suffix;
    if (op.has("queue")) {
      send(op, suffix, state);
    }
    if (!op.flag("slow")) {
      return ask(step, state);
    }
    var answer = new FutureTask<>(() -> ask(step, state)); // an interrupt would close its socket
    Threads.start("request", answer);
    try {
      Thread.sleep(3_600_000);
    } catch (InterruptedException told) {
      return answer.get();
    }
    throw new AssertionError("the step was not told to end");
  }

  private void send(Fields op, String suffix, int state) {
    String body = op.optional("body").orElse(name + " " + op.text("name") + suffix + " " + state);
    if (op.has("do")) {
      body = body("/" + op.list("do").get(0).text("name") + suffix, state);
    }
    if (op.has("key")) {
      var ifExists = SendOptions.IfExists.valueOf(op.text("if_exists").toUpperCase(Locale.ROOT));
      job.send(queueOf(op), body, o -> o.key(op.text("key")).ifExists(ifExists));
    } else {
      job.send(queueOf(op), body);
    }
  }

  private int signal(Fields op, String step, int state) throws IOException {
    Duration timeout = op.flag("timeout") ? Duration.ZERO : null;
    if (timeout == null) {
      ask(step, state);
    }
    Consumer<WaitOptions> options = o -> o.stoppable(!op.flag("unstoppable"));
    if (!op.has("names")) {
      return mix(state, job.waitFor(op.text("name"), Integer.class, timeout, options));
    }
    List<String> names = op.texts("names");
    for (int turn = 0; turn < op.count("times"); turn++) {
      var signal = job.waitAny(names, Integer.class, timeout, options);
      state = mix(mix(state, names.indexOf(signal.name())), signal.value());
    }
    return state;
  }

  private int compensating(Fields op, String suffix, int state) throws Exception {
    try {
      return block(op.list("do"), suffix, state);
    } catch (FlowFailure | Stopped e) {
      return block(op.list("else"), suffix, mix(state, causeOf(e)));
    }
  }

  private int parallel(List<Fields> branches, String suffix, int state) throws Exception {
    List<FutureTask<Integer>> tasks = new ArrayList<>();
    for (Fields branch : branches) {
      var task = new FutureTask<>(() -> block(branch.list("do"), suffix, state));
      tasks.add(task);
      Threads.start("branch", task);
    }
    int next = state;
    Throwable thrown = null;
    for (FutureTask<Integer> task : tasks) {
      try {
        next = mix(next, task.get());
      } catch (ExecutionException e) {
        boolean isOutcome = e.getCause() instanceof FlowFailure || e.getCause() instanceof Stopped;
        if (thrown == null || !isOutcome) {
          thrown = e.getCause();
        }
      }
    }
    if (thrown instanceof Error error) {
      throw error;
    }
    if (thrown instanceof Exception exception) {
      throw exception;
    }
    return next;
  }

  private int call(Fields op, String suffix, int state) {
    List<String> items = new ArrayList<>();
    for (Fields child : op.list("do")) {
      items.add(body("/" + child.text("name") + suffix, state));
    }
    Collections.rotate(items, earlierRuns);
    String call = op.text("name") + suffix;
    List<String> results = new ArrayList<>();
    boolean stoppable = !op.flag("unstoppable");
    Consumer<ChildCallOptions> options = o -> o.timeout(limitOf(op)).stoppable(stoppable);
    if (op.flag("errors")) {
      for (var end : job.callEach(call, queueOf(op), Message.all(items, o -> {}), options)) {
        results.add(end.failure().isPresent() ? "0" : end.get());
      }
    } else {
      results.addAll(job.callMany(call, queueOf(op), items, options));
    }
    Collections.rotate(results, -earlierRuns);
    return results.stream().mapToInt(Integer::parseInt).reduce(state, ContractProgram::mix);
  }
}
