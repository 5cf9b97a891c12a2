import com.github.fastqueue.BatchHandler;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Handler;
import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.TestNode;
import com.github.fastqueue.WorkOptions;
import com.github.fastqueue.Worker;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;

/**
 * Uses the library as a user's program does. Never adapt it to a later version. The system property
 * fastqueue.program is the program of the node.
 */
class Program {
  static final Duration HOUR = Duration.ofHours(1);
  static final Duration WAIT = Duration.ofSeconds(30);

  public static void main(String[] args) throws Exception {
    try (var node = TestNode.start()) {
      CompletableFuture.runAsync(() -> use(node.client())).get(2, TimeUnit.MINUTES);
    } catch (Exception e) {
      e.printStackTrace();
      // The threads of a worker that hangs would keep the program alive.
      System.exit(1);
    }
    System.out.println("done");
  }

  static void use(FastQueue client) {
    useRollback(client);
    usePause(client);
  }

  static void useRollback(FastQueue client) {
    var refunds = client.queue("refunds", String.class, String.class).create();
    var orders = client.queue("orders", String.class, String.class);
    orders.create(s -> s.workflow(true).keepFinished(HOUR));
    Handler<String, String> checkout =
        (item, job) -> {
          job.step("charge", () -> {}, o -> o.onRollback(refunds, item));
          job.waitFor("approval", String.class, HOUR);
          job.step("ship", () -> {}, o -> o.commit());
          return job.turnId();
        };
    var lamp = orders.send("lamp");
    var chair = orders.send("chair");
    orders.work(checkout, WorkOptions::untilEmpty);
    lamp.stop("customer");
    chair.signal("approval", "ada");
    orders.work(checkout, WorkOptions::untilEmpty);
    equal(chair.result(WAIT), chair.id());

    var refunded = new CopyOnWriteArrayList<String>();
    BatchHandler<String> refund =
        (items, jobs) -> {
          refunded.addAll(items);
          return items;
        };
    var wait = Duration.ofMillis(100);
    new Worker().addBatch(refunds, 10, wait, refund, WorkOptions::untilEmpty).start().ended().join();
    equal(refunded, List.of("lamp"));
  }

  static void usePause(FastQueue client) {
    var calls = client.queue("calls", String.class, String.class).create();
    var called = new CopyOnWriteArrayList<String>();
    Handler<String, String> limited =
        (group, job) -> {
          called.add(group);
          throw new RetryAfter(HOUR).pauseGroup();
        };
    for (String group : List.of("ada", "bob")) {
      calls.send(group, o -> o.group(group));
      calls.work(limited, WorkOptions::untilEmpty);
    }
    equal(called, List.of("ada", "bob"));
  }

  static void equal(Object got, Object want) {
    if (!want.equals(got)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }
}
