import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Handler;
import com.github.fastqueue.SendOptions.IfExists;
import com.github.fastqueue.Stopped;
import com.github.fastqueue.TestNode;
import com.github.fastqueue.WorkOptions;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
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
    useStop(client);
    useCart(client);
  }

  static void useStop(FastQueue client) {
    client.textQueue("alerts").create();
    var orders = client.queue("orders", String.class, String.class);
    orders.create(s -> s.workflow(true).keepFinished(HOUR).onDead("alerts"));
    Handler<String, String> checkout =
        (item, job) -> {
          int amount = job.step("charge", Integer.class, item::length);
          try {
            return job.waitAny(List.of("approve", "reject"), String.class, HOUR).name();
          } catch (Stopped stop) {
            return "refund " + amount + " " + stop.reason();
          }
        };
    var lamp = orders.send("lamp", o -> o.key("lamp").ifExists(IfExists.ONCE));
    var chair = orders.send("chair");
    orders.work(checkout, WorkOptions::untilEmpty);
    equal(lamp.stop("customer"), true);
    chair.signal("reject", "ada");
    orders.work(checkout, WorkOptions::untilEmpty);
    equal(lamp.result(WAIT), "refund 4 customer");
    equal(chair.result(WAIT), "reject");
    equal(orders.send("lamp", o -> o.key("lamp").ifExists(IfExists.ONCE)).duplicate(), true);
  }

  static void useCart(FastQueue client) {
    var carts = client.queue("carts", Integer.class, Integer.class);
    carts.create(s -> s.workflow(true).keepFinished(HOUR));
    var cart = carts.send(1, o -> o.key("ada").ifExists(IfExists.SIGNAL));
    carts.send(2, o -> o.key("ada").ifExists(IfExists.SIGNAL));
    carts.send(4, o -> o.key("ada").ifExists(IfExists.SIGNAL));
    Handler<Integer, Integer> add =
        (sum, job) -> {
          if (sum >= 7) {
            return sum;
          }
          return job.restart(sum + job.waitFor("message", Integer.class, HOUR));
        };
    carts.work(add, WorkOptions::untilEmpty);
    equal(cart.result(WAIT), 7);
  }

  static void equal(Object got, Object want) {
    if (!want.equals(got)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }
}
