import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Handler;
import java.util.stream.IntStream;

/** The contender FastQueue for Java. See measure.py. */
final class WithFastQueue {
  record Payload(int number) {}

  private static final int AT_ONCE = 10_000;

  private WithFastQueue() {}

  public static void main(String[] args) {
    var queue = FastQueue.create().queue("jobs", Payload.class);
    if (args[0].equals("work")) {
      queue.work(Handler.of((data, job) -> Numbers.mark(data.number())), o -> o.concurrency(100));
      return;
    }
    for (int first = 0; first < Numbers.JOBS; first += AT_ONCE) {
      IntStream numbers = IntStream.range(first, Math.min(first + AT_ONCE, Numbers.JOBS));
      queue.sendMany(numbers.mapToObj(Payload::new).toList());
    }
  }
}
