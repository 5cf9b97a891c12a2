import com.github.fastqueue.TestNode;
import com.github.fastqueue.spring.FastQueueAutoConfiguration;
import com.github.fastqueue.spring.FastQueueListener;
import org.springframework.boot.autoconfigure.jackson.JacksonAutoConfiguration;
import org.springframework.context.Lifecycle;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** Starts an application with a listener, and prints which of its beans have started. */
class LifecycleBeans {
  public static void main(String[] args) {
    try (var node = TestNode.start();
        var context = new AnnotationConfigApplicationContext()) {
      System.setProperty("fastqueue.url", node.url().toString());
      System.setProperty("fastqueue.api-key", node.apiKey());
      node.client().textQueue("mails").create();
      context.setClassLoader(LifecycleBeans.class.getClassLoader());
      context.register(Mailer.class, PlainBean.class, SmartBean.class);
      context.register(JacksonAutoConfiguration.class, FastQueueAutoConfiguration.class);
      context.refresh();
    }
  }

  static class Mailer {
    @FastQueueListener(queue = "mails")
    public void send(String address) {}
  }

  static class PlainBean implements Lifecycle {
    private volatile boolean isRunning;

    @Override
    public void start() {
      isRunning = true;
      System.out.println(getClass().getSimpleName() + " has started");
    }

    @Override
    public void stop() {
      isRunning = false;
    }

    @Override
    public boolean isRunning() {
      return isRunning;
    }
  }

  static class SmartBean extends PlainBean implements SmartLifecycle {}
}
