import com.github.fastqueue.FastQueue;

/** Concurrent producers that share a client. See producer.go. */
final class Producers {
  private Producers() {}

  public static void main(String[] args) {
    Thread.setDefaultUncaughtExceptionHandler(
        (thread, error) -> {
          error.printStackTrace();
          Runtime.getRuntime().halt(1);
        });
    var queue = FastQueue.create().queue(System.getenv("QUEUE"), String.class);
    String body = System.getenv("BODY");
    Runnable produce =
        () -> {
          while (true) {
            queue.send(body);
          }
        };
    for (int i = 0; i < Integer.parseInt(System.getenv("PRODUCERS")); i++) {
      new Thread(produce).start();
    }
  }
}
