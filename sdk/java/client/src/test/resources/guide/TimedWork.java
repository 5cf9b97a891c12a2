import com.github.fastqueue.*;

class TimedWork {
  public static void main(String[] args) {
    Middleware timed = (job, next) -> {
      long start = System.nanoTime();
      try {
        return next.call();
      } finally {
        System.out.printf("job %s took %d ns%n", job.id(), System.nanoTime() - start);
      }
    };
    new Worker().concurrency(4).middleware(timed).add(Jobs.RESIZE.create(), Jobs::makeThumbnail).run();
  }
}
