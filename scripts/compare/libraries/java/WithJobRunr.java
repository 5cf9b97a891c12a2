import static org.jobrunr.server.BackgroundJobServerConfiguration.usingStandardBackgroundJobServerConfiguration;

import com.zaxxer.hikari.HikariDataSource;
import java.net.URI;
import java.sql.SQLException;
import java.util.stream.IntStream;
import org.jobrunr.configuration.JobRunr;
import org.jobrunr.jobs.lambdas.JobRequest;
import org.jobrunr.jobs.lambdas.JobRequestHandler;
import org.jobrunr.storage.sql.postgres.PostgresStorageProvider;

/** The contender JobRunr. Its first argument is the number of threads. See measure.py. */
public final class WithJobRunr {
  /** The payload of a job. */
  public record Payload(int number) implements JobRequest {
    @Override
    public Class<Nothing> getJobRequestHandler() {
      return Nothing.class;
    }
  }

  /** Runs a job. */
  public static final class Nothing implements JobRequestHandler<Payload> {
    @Override
    public void run(Payload data) {
      Numbers.mark(data.number());
    }
  }

  private static final int SHORTEST_POLL_SECONDS = 5;

  private WithJobRunr() {}

  public static void main(String[] args) throws SQLException, InterruptedException {
    int threads = Integer.parseInt(args[0]);
    HikariDataSource pool = connect(URI.create(System.getenv("POSTGRES_URL")), threads);
    var jobRunr = JobRunr.configure().useStorageProvider(new PostgresStorageProvider(pool));
    if (args[1].equals("work")) {
      var server = usingStandardBackgroundJobServerConfiguration().andWorkerCount(threads);
      jobRunr.useBackgroundJobServer(server.andPollIntervalInSeconds(SHORTEST_POLL_SECONDS));
      jobRunr.initialize();
      Runtime.getRuntime().addShutdownHook(new Thread(() -> Runtime.getRuntime().halt(0)));
      Thread.currentThread().join();
    }
    var jobs = IntStream.range(0, Numbers.JOBS).mapToObj(Payload::new);
    jobRunr.initialize().getJobRequestScheduler().enqueue(jobs);
    try (var connection = pool.getConnection()) {
      connection.createStatement().execute("ANALYZE jobrunr_jobs");
    }
    System.exit(0);
  }

  private static HikariDataSource connect(URI url, int threads) {
    var pool = new HikariDataSource();
    pool.setJdbcUrl("jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath());
    pool.setUsername(url.getUserInfo().split(":")[0]);
    pool.setPassword(url.getUserInfo().split(":")[1]);
    pool.setMaximumPoolSize(Math.min(threads + 2, 32));
    return pool;
  }
}
