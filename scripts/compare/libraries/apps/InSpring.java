import com.github.fastqueue.FastQueue;
import com.github.fastqueue.spring.FastQueueListener;
import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** The application with Spring Boot, for 1 or 200 job types. See ../contender.py. */
@EnableAutoConfiguration
class InSpring {
  @FastQueueListener(queue = "shop.t0", concurrency = "10")
  void t0(InJava.Order order) throws InterruptedException {
    InJava.handle(order);
  }

  public static void main(String[] args) {
    var application = new SpringApplication(InSpring.class);
    if (InJava.TYPES > 1) {
      application.addPrimarySources(List.of(MoreListeners.class)); // from ../apps.sh
    }
    var answers = System.out;
    System.setOut(System.err); // Spring logs to standard output
    var fastQueue = application.run().getBean(FastQueue.class);
    for (int type = 0; type < InJava.TYPES; type++) {
      fastQueue.textQueue("shop.t" + type).update(InJava::configure);
    }
    new InJava(fastQueue).serve(answers);
  }
}
