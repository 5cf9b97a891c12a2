package shop;

import io.awspring.cloud.sqs.annotation.SqsListener;
import io.awspring.cloud.sqs.operations.SqsTemplate;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** Sends to a FIFO queue and listens to it with Spring Cloud AWS while the leader dies. Each job arrives once and in order. */
@SpringBootApplication
public class Listener {
  static final String QUEUE = "spring.fifo";
  static final int JOBS = 300;
  static final BlockingQueue<String> received = new LinkedBlockingQueue<>();

  @SqsListener(value = QUEUE, pollTimeoutSeconds = "2")
  void listen(String body) {
    received.add(body);
  }

  public static void main(String[] args) throws Exception {
    System.setProperty("aws.maxAttempts", "10");
    String endpoint = "--spring.cloud.aws.sqs.endpoint=" + System.getenv("SQS_ENDPOINT");
    try (var context = SpringApplication.run(Listener.class, endpoint, "--logging.level.root=error", "--spring.main.banner-mode=off")) {
      for (int n = 0; n < JOBS; n++) {
        if (n == 100) {
          Files.createFile(Path.of(System.getenv("KILL_LEADER")));
        }
        String body = "job " + n;
        context.getBean(SqsTemplate.class).send(to -> to.queue(QUEUE).payload(body).messageGroupId("g"));
      }
      for (int n = 0; n < JOBS; n++) {
        String body = received.poll(2, TimeUnit.MINUTES);
        if (!("job " + n).equals(body)) {
          throw new AssertionError("received " + body + ", want job " + n);
        }
      }
    }
    System.out.println("    Spring Cloud AWS passed");
  }
}
