package shop;

import com.github.fastqueue.Handler;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.Worker;
import java.util.List;

/** Calls from outside the library's package, whose lines a warning can name. */
public final class Program {
  private Program() {}

  public static void sendWithOneKey(JobQueue<String, ?> queue) {
    queue.sendMany(List.of("a", "b"), o -> o.key("same"));
  }

  public static <O> void start(Worker worker, JobQueue<String, O> queue, Handler<String, O> run) {
    worker.add(queue, run).start();
  }
}
