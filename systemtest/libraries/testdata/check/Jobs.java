import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import com.github.fastqueue.Worker;
import java.time.Duration;

public class Jobs {
  static String order(String name, Job job) {
    System.out.println("replayed " + name);
    return job.waitFor("usual", String.class, Duration.ofHours(1));
  }

  public static void main(String[] args) {
    var orders = FastQueue.create().queue("shop.order", String.class, String.class);
    var check = new DeployCheck(System.out::println);
    System.exit(check.passes(new Worker().add(orders, Jobs::order), 3) ? 0 : 1);
  }
}
