import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Handler;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.QueueSettings;
import com.github.fastqueue.Worker;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonDeserializer;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneId;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;

/** The application in Java. See ../contender.py. */
final class InJava {
  record Item(
      String sku, String name, int quantity, double price, double discount, List<String> tags) {}

  record Order(int id, String customer, Instant placed, List<Item> items) {}

  static final int TYPES = Integer.parseInt(System.getenv("TYPES"));

  private static final boolean HAS_FEATURES = System.getenv("FEATURES") != null;
  private static final int JOB_MS = Integer.parseInt(System.getenv("JOB_MS"));
  private static final Map<Integer, Integer> RAN = new ConcurrentHashMap<>();

  private final FastQueue fastQueue;
  private final JobQueue<Order, Object> first;
  private List<Order> orders = List.of();

  InJava(FastQueue fastQueue) {
    this.fastQueue = fastQueue;
    first = fastQueue.queue("shop.t0", Order.class);
  }

  public static void main(String[] args) {
    var fastQueue = FastQueue.create();
    var worker = new Worker().concurrency(10);
    for (int type = 0; type < TYPES; type++) {
      var queue = fastQueue.queue("shop.t" + type, Order.class).create(InJava::configure);
      worker.add(queue, Handler.of((order, job) -> handle(order)));
    }
    if (HAS_FEATURES) {
      var builds = fastQueue.queue("shop.build", Integer.class).create(InJava::configure);
      worker.add(builds, Handler.of(InJava::build));
    }
    worker.start();
    new InJava(fastQueue).serve(System.out);
  }

  /** Keeps finished jobs for a day, as an App does. */
  static void configure(QueueSettings settings) {
    settings.keepFinished(Duration.ofDays(1));
    if (HAS_FEATURES) {
      settings.labels("group").maxSchedules(1_000_000);
    }
  }

  static void handle(Order order) throws InterruptedException {
    if (JOB_MS > 0) {
      Thread.sleep(JOB_MS);
    }
    RAN.put(order.id(), order.items().size());
  }

  private static void build(int lines, Job job) {
    for (int line = 1; line <= lines; line++) {
      job.output("compiling module " + line + "\n");
    }
  }

  void serve(PrintStream answers) {
    try (var lines = new Scanner(System.in)) {
      while (lines.hasNextLine()) {
        answers.println(answer(lines.nextLine().split(" ")));
      }
    } catch (Exception e) {
      e.printStackTrace();
      System.exit(1);
    }
  }

  private Object answer(String[] words) throws Exception {
    return switch (words[0]) {
      case "read" -> read(words[1]);
      case "send" -> first.sendMany(orders).size();
      case "work" -> work(Integer.parseInt(words[1]));
      case "follow" -> follow(Integer.parseInt(words[1]));
      case "search" -> fastQueue.jobs(f -> f.group(words[1])).count();
      case "count" -> fastQueue.count(f -> f.group(words[1])).total();
      case "schedule" -> schedule(words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]));
      case "schedules" -> first.schedulesOfGroup(words[1]).count();
      case "erase" -> {
        var erased = fastQueue.erase(words[1]);
        yield erased.jobs() + erased.schedules();
      }
      default -> 0;
    };
  }

  private int read(String file) throws Exception {
    JsonDeserializer<Instant> times = (json, type, context) -> Instant.parse(json.getAsString());
    var gson = new GsonBuilder().registerTypeAdapter(Instant.class, times).create();
    orders = List.of(gson.fromJson(Files.readString(Path.of(file)), Order[].class));
    return orders.size();
  }

  private int work(int jobs) throws InterruptedException {
    orders = List.of();
    while (RAN.size() < jobs) {
      Thread.sleep(5);
    }
    int items = RAN.values().stream().mapToInt(count -> count).sum();
    RAN.clear();
    return items;
  }

  private String follow(int lines) {
    var all = new StringBuilder();
    var sent = fastQueue.queue("shop.build", Integer.class).send(lines);
    sent.output().forEach(chunk -> all.append(chunk.text()));
    return all.substring(all.lastIndexOf(" ")).strip();
  }

  private int schedule(String group, int count, int callers) throws Exception {
    if (callers == 1) {
      return IntStream.range(0, count).map(n -> save(group, n)).sum();
    }
    var pool = Executors.newFixedThreadPool(callers);
    var saves = IntStream.range(0, count).<Callable<Integer>>mapToObj(n -> () -> save(group, n));
    int saved = 0;
    for (var result : pool.invokeAll(saves.toList())) {
      saved += result.get();
    }
    pool.shutdown();
    return saved;
  }

  private int save(String group, int n) {
    var order = new Order(n, group, Instant.now(), List.of());
    var cron = n % 60 + " " + n % 24 + " 29 2 *";
    first.scheduleFor(group + "-" + n, cron, ZoneId.of("Europe/Berlin"), order, o -> o.group(group));
    return 1;
  }
}
