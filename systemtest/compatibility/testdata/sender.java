import com.github.fastqueue.FastQueue;
import java.nio.file.Files;
import java.nio.file.Path;

/** The sender of worker_test.go: sender.java QUEUE END_FILE */
class Sender {
  public static void main(String[] args) throws InterruptedException {
    var queue = FastQueue.create().textQueue(args[0]);
    for (int number = 0; !Files.exists(Path.of(args[1])); number++) {
      queue.send("job-" + number + " ok");
      System.out.println("sent job-" + number);
      Thread.sleep(200);
    }
    System.out.println("end");
  }
}
