import com.github.fastqueue.FastQueue;
import com.github.fastqueue.SendOptions.IfExists;
import com.github.fastqueue.spring.FastQueueOutbox;
import java.net.URI;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.SingleConnectionDataSource;
import org.springframework.transaction.support.TransactionTemplate;

/** The program of TestSystemRelayTransactions, with the outbox of the Spring Boot starter. */
class Transactions {
  public static void main(String[] args) throws InterruptedException {
    URI url = URI.create(System.getenv("DATABASE_URL"));
    String[] login = url.getUserInfo().split(":", 2);
    String address = "jdbc:postgresql://" + url.getHost() + ":" + url.getPort() + url.getPath();
    var database = new SingleConnectionDataSource(address, login[0], login[1], true);
    var transactions = new TransactionTemplate(new DataSourceTransactionManager(database));
    var outbox = new FastQueueOutbox(database, "fastqueue_outbox");
    var reviews = FastQueue.create().queue("shop.review", Integer.class);

    for (int i = 0; i < 500; i++) {
      int n = i;
      transactions.executeWithoutResult(
          status -> {
            String key = outbox.send(reviews, n, o -> o.key("k" + n).ifExists(IfExists.ONCE));
            var job = outbox.job(reviews, key);
            if (n % 2 == 0) {
              job.signal("approval", 1);
              job.signal("approval", 2);
            } else {
              job.cancel();
            }
            if (n % 3 == 0) {
              status.setRollbackOnly();
            }
          });
      Thread.sleep(10);
    }
  }
}
