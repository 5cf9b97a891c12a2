import com.github.fastqueue.FastQueue;
import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.Handler;
import com.github.fastqueue.JobStatus;
import com.github.fastqueue.Message;
import com.github.fastqueue.SendOptions;
import com.github.fastqueue.StepFailed;
import com.github.fastqueue.TestNode;
import com.github.fastqueue.WorkOptions;
import com.github.fastqueue.Worker;
import java.time.Duration;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Uses the library as a user's program does. Never adapt it to a later version. The system property
 * fastqueue.program is the program of the node.
 */
class Program {
  static final Duration HOUR = Duration.ofHours(1);

  record Order(List<String> items) {}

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
    produce(client);
    useSet(client);
    useWorkflow(client);
    useTopicAndReplacement(client);
  }

  static void produce(FastQueue client) {
    var queue = client.textQueue("small").create(s -> s.maxLength(3));
    var first = queue.send("a", o -> o.delay(HOUR).key("a"));
    equal(queue.send("a", o -> o.key("a")).duplicate(), true);
    equal(queue.job(first.id()).status().state(), JobStatus.State.DELAYED);
    equal(queue.sendMany(List.of("b", "c"), o -> o.group("shop").priority(9)).size(), 2);
    try {
      throw new AssertionError("a full queue has accepted " + queue.send("d"));
    } catch (FastQueueException.QueueFull e) {
      equal(e.outcome(), FastQueueException.Outcome.NOT_APPLIED);
    }
    equal(queue.jobByKey("a").cancel(), true);
    queue.schedule("report", "15 2 29 2 *", ZoneId.of("Europe/Berlin"), "e");
    equal(queue.unschedule("report"), true);
    equal(queue.delete(), true);
  }

  static void useSet(FastQueue client) {
    var images = client.textQueue("images").create();
    var set = images.createSet("import", new Message<>("summary", o -> {}));
    images.send("image", o -> o.set("import"));
    set.seal();
    var seen = new ArrayList<String>();
    images.work(Handler.of((name, job) -> seen.add(name)), WorkOptions::untilEmpty);
    equal(seen, List.of("image", "summary"));
  }

  static void useWorkflow(FastQueue client) {
    var orders = client.queue("orders", Order.class, String.class).create(s -> s.maxAttempts(1));
    var prices = client.queue("prices", String.class, Integer.class).create(s -> s.maxAttempts(1));
    var charges = new AtomicInteger();
    Handler<Order, String> fulfil =
        (order, job) -> {
          int payment = job.step("charge", Integer.class, charges::incrementAndGet);
          List<Integer> amounts = job.callMany("prices", prices, order.items());
          String approver = job.waitFor("approval", String.class, HOUR);
          try {
            return job.step("ship", String.class, Program::ship, 1);
          } catch (StepFailed e) {
            return "refund " + payment + " " + amounts + " " + approver;
          }
        };
    var sent = orders.send(new Order(List.of("lamp", "chair")), o -> o.keep(HOUR));
    new Worker().untilEmpty().add(orders, fulfil).add(prices, (item, job) -> item.length()).run();
    equal(sent.status().waiting().orElseThrow().name(), "approval");
    sent.signal("approval", "ada");
    orders.work(fulfil, WorkOptions::untilEmpty);
    equal(sent.result(Duration.ofSeconds(30)), "refund 1 [4, 5] ada");
  }

  static String ship() {
    throw new IllegalStateException("sold out");
  }

  static void useTopicAndReplacement(FastQueue client) {
    var paid = client.textQueue("paid").create(s -> s.topic(true));
    var invoices = client.textQueue("invoices").create(s -> s.topics("paid").deleteWhenIdle(HOUR));
    paid.send("order");
    for (String data : List.of("old", "new")) {
      invoices.send(data, o -> o.key("k").ifExists(SendOptions.IfExists.REPLACE));
    }
    var seen = new ArrayList<String>();
    invoices.work(
        Handler.of((data, job) -> seen.add(data + " " + job.topic().orElse("direct"))),
        WorkOptions::untilEmpty);
    equal(seen, List.of("order paid", "new direct"));
  }

  static void equal(Object got, Object want) {
    if (!want.equals(got)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }
}
