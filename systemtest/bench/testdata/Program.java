import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Worker;

/** The Java program of BenchmarkAppBaseline, with the arguments of worker.go. Java has no App. */
class Program {
  public record Item(int number) {}

  public static void main(String[] arguments) throws Exception {
    var jobs = FastQueue.create().queue(arguments[1] + ".job0", Item.class, Integer.class);
    switch (arguments[0]) {
      case "sync" -> jobs.create(settings -> settings.maxLength(1_000_000));
      case "send" -> {
        while (true) {
          jobs.send(new Item(7));
        }
      }
      default -> new Worker().concurrency(10).add(jobs, (item, job) -> item.number()).run();
    }
  }
}
