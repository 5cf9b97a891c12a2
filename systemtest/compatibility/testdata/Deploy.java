import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.spring.FastQueueListener;
import com.github.fastqueue.spring.FastQueueSchedule;
import java.time.Duration;
import org.springframework.beans.factory.annotation.Qualifier;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;

/**
 * The App of deploy_test.go in Spring. Version 1 follows the manual of the latest release. The test
 * appends the class Versionwide1, which has 200 listeners.
 */
@EnableAutoConfiguration
class Deploy {
  static String name;

  public static void main(String[] args) throws ClassNotFoundException {
    name = args[0];
    String action = args[1];
    if (action.equals("create")) {
      FastQueue.create().queue(name + ".plain", String.class).create();
    } else if (action.equals("send")) {
      var client = FastQueue.create();
      client.queue(name + ".saved", String.class).send("event");
      client.queue(name + ".embed", String.class).send("job");
    } else {
      String common =
          "--logging.level.root=WARN --spring.main.banner-mode=off";
      String own =
          switch (action) {
            case "sync" -> " --fastqueue.sync.enabled=true";
            case "prune" -> " --fastqueue.sync.enabled=true --fastqueue.sync.prune=true";
            case "export" -> " --fastqueue.export.file=/dev/stdout --logging.threshold.console=OFF";
            default -> "";
          };
      new SpringApplication(Deploy.class, Class.forName("Version" + args[2]))
          .run((common + own + " --spring.application.name=" + name).split(" "));
    }
  }
}

abstract class EveryVersion {
  static JobQueue<?, ?> queue(FastQueue client, String name) {
    return client.queue(Deploy.name + "." + name, String.class);
  }

  @Bean
  JobQueue<?, ?> saved(FastQueue client) {
    return queue(client, "saved").create(s -> s.topic(true));
  }

  @Bean
  JobQueue<?, ?> alerts(FastQueue client) {
    return queue(client, "alert").create();
  }

  @Bean
  JobQueue<?, ?> indexes(FastQueue client) {
    return queue(client, "index").create(s -> s.deduplicationWindow(Duration.ofDays(1)));
  }

  @FastQueueListener(queue = "${spring.application.name}.alert")
  void alert() {}

  @FastQueueListener(queue = "${spring.application.name}.index")
  void index() {}

  @FastQueueListener(queue = "${spring.application.name}.embed")
  void embed(String text) {
    System.out.println("handled " + text);
  }
}

class Version1 extends EveryVersion {
  @Bean
  JobQueue<?, ?> embeds(
      FastQueue client,
      @Qualifier("saved") JobQueue<?, ?> saved,
      @Qualifier("alerts") JobQueue<?, ?> alerts) {
    var provider = queue(client, "provider").create(s -> s.limiter(true).maxLeased(4));
    return queue(client, "embed")
        .create(
            s -> {
              s.limitedBy(provider.name()).onDead(alerts.name());
              s.topics(saved.name()).maxAttempts(7).maxPerSecond(5);
            });
  }

  @FastQueueListener(queue = "${spring.application.name}.report")
  @FastQueueSchedule(cron = "0 2 29 2 *", zone = "Europe/Berlin")
  void report() {}
}

class Version2 extends EveryVersion {
  @Bean
  JobQueue<?, ?> embeds(FastQueue client, @Qualifier("alerts") JobQueue<?, ?> alerts) {
    var provider = queue(client, "provider").create(s -> s.limiter(true).maxLeased(8));
    return queue(client, "embed")
        .create(
            s -> {
              s.limitedBy(provider.name()).onDead(alerts.name());
              s.maxAttempts(9).maxLeasedPerGroup(2);
            });
  }

  @Bean
  JobQueue<?, ?> audits(FastQueue client, @Qualifier("saved") JobQueue<?, ?> saved) {
    return queue(client, "audit").create(s -> s.topics(saved.name()));
  }

  @FastQueueListener(queue = "${spring.application.name}.report")
  void report() {}

  @FastQueueListener(queue = "${spring.application.name}.audit")
  void audit(String text) {
    System.out.println("handled " + text);
  }

  @FastQueueListener(queue = "${spring.application.name}.digest")
  @FastQueueSchedule(cron = "CRON_TZ=asia/tokyo 0 0 3 29 February *")
  void digest() {}
}
