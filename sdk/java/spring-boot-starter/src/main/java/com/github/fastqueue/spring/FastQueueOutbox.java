package com.github.fastqueue.spring;

import com.github.fastqueue.Codec;
import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.OutboxJob;
import com.github.fastqueue.SendOptions;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Types;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import org.springframework.jdbc.core.ConnectionCallback;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.jdbc.datasource.TransactionAwareDataSourceProxy;
import org.springframework.transaction.IllegalTransactionStateException;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Sends jobs in the current PostgreSQL transaction, so a job exists if and only if that commits.
 * Signals, stops and cancels can be part of the transaction, too.
 *
 * <p>It inserts rows into the table of {@code fastqueue relay --print-schema}, and makes no request
 * to the cluster. <b>The rows wait until {@code fastqueue relay} sends them.</b>
 *
 * <p>The bean uses the primary data source, so construct your own outbox for another one. In a
 * transactional event listener, send in the phase {@code BEFORE_COMMIT}. After the commit, a send
 * throws, and Spring only logs that exception.
 */
public final class FastQueueOutbox {
  private static final Set<String> FIELDS_WITH_A_COLUMN =
      Set.of("MessageBody", "MessageGroupId", "Priority", "DelaySeconds", "MessageAttributes");
  private static final String KEY = "MessageDeduplicationId";
  private static final long MAX_KEEP_SECONDS = 30 * 86_400;
  private static final Codec JSON = Codec.standard();
  private static final Pattern UUID_TEXT =
      Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");

  private final DataSource managed; // the key under which a transaction keeps its connection
  private final JdbcTemplate jdbc;
  private final OutboxTable table;
  private final String insertStart;
  private volatile Consumer<OutboxTable.Row> observer = row -> {};

  /**
   * Creates an outbox. An application with one data source gets one as a bean.
   *
   * @param table is TABLE or SCHEMA.TABLE, and case-sensitive like {@code --table} of the relay
   */
  public FastQueueOutbox(DataSource dataSource, String table) {
    if (!table.matches("[^.]+(\\.[^.]+)?")) {
      throw new IllegalArgumentException(
          "The outbox table must be TABLE or SCHEMA.TABLE, but it is \"" + table + "\".");
    }
    managed =
        dataSource instanceof TransactionAwareDataSourceProxy proxy
            ? proxy.getTargetDataSource()
            : dataSource;
    jdbc = new JdbcTemplate(managed);
    String quotedName =
        Arrays.stream(table.split("\\."))
            .map(part -> '"' + part.replace("\"", "\"\"") + '"')
            .collect(Collectors.joining("."));
    this.table = new OutboxTable(managed, quotedName);
    insertStart =
        "INSERT INTO "
            + quotedName
            + " (id, queue, body, message_group, priority, delay_seconds, attributes)"
            + " VALUES (?, ?, ?, ?, ?, ?, jsonb_object(?, ?)";
  }

  /**
   * Inserts a job, and returns its future deduplication key.
   *
   * @throws IllegalTransactionStateException if the data source is not in a transaction
   */
  public <I> String send(JobQueue<I, ?> queue, I data) {
    return send(queue, data, o -> {});
  }

  /**
   * Inserts a job with options, and returns its future deduplication key.
   *
   * @param options can be all except {@code set}. A {@code delay} counts from the time when the
   *     relay sends the row. A {@code key} that is a UUID in lower case is the primary key of the
   *     row until then, unless the send has {@code ifExists}, {@code at} or {@code keep}
   * @throws IllegalTransactionStateException if the data source is not in a transaction
   */
  public <I> String send(JobQueue<I, ?> queue, I data, Consumer<SendOptions> options) {
    Map<String, Object> fields = queue.entry(data, options);
    checkOptions(fields);
    Map<String, Object> rest = new HashMap<>(fields);
    rest.keySet().removeAll(FIELDS_WITH_A_COLUMN);
    String key = (String) fields.get(KEY);
    boolean isKeyTheId = key != null && rest.size() == 1 && UUID_TEXT.matcher(key).matches();
    UUID id = isKeyTheId ? UUID.fromString(key) : UUID.randomUUID();
    var row = new OutboxTable.Row(table, id, queue.name(), fields, isKeyTheId ? Map.of() : rest);
    insert(row);
    return row.key();
  }

  /**
   * Names the job of a deduplication key, to signal, stop or cancel it in the current transaction.
   * Those calls throw {@link IllegalTransactionStateException} without a transaction.
   */
  public OutboxJob job(JobQueue<?, ?> queue, String key) {
    return job(queue, key, null);
  }

  /** Like {@link #job(JobQueue, String)}, for a queue with {@code deduplicatePerGroup}. */
  public OutboxJob job(JobQueue<?, ?> queue, String key, String group) {
    return new OutboxJob(queue, key, group, action -> insertAction(queue.name(), action));
  }

  /** Replaces the observer of inserted rows. */
  void observe(Consumer<OutboxTable.Row> observer) {
    this.observer = observer;
  }

  /**
   * A query binds its connection to the transaction of any data source, which never commits it.
   * Only a JDBC manager can tell that from its own transaction. JPA's holder is not synchronized.
   */
  private static final class Probe extends DataSourceTransactionManager {
    Probe(DataSource dataSource) {
      super(dataSource);
    }

    boolean hasTransaction() {
      return isExistingTransaction(doGetTransaction());
    }
  }

  private static void requireTransaction(boolean isOpen) {
    if (!isOpen) {
      throw new IllegalTransactionStateException(
          "The outbox needs an open transaction of its data source. Call it in a @Transactional"
              + " method that another bean calls, before the commit, or use queue.send.");
    }
  }

  /** The relay could reject these only after the commit, when the sender can no longer react. */
  private static void checkOptions(Map<String, Object> fields) {
    if (fields.containsKey("Set")) {
      throw new IllegalArgumentException(
          "The outbox has no column for set, because the set could complete before the job arrives."
              + " Use queue.send after the commit.");
    }
    if (fields.containsKey("IfExists") && !fields.containsKey(KEY)) {
      throw new IllegalArgumentException("ifExists needs a key, which names the older job.");
    }
    if (fields.containsKey("ReadyAt") && fields.containsKey("DelaySeconds")) {
      throw new IllegalArgumentException("A job takes either at or delay. Remove one of them.");
    }
    if (fields.get("KeepSeconds") instanceof Long seconds && seconds > MAX_KEEP_SECONDS) {
      throw new IllegalArgumentException(
          "keep can be up to 30 days, but is " + seconds + " seconds.");
    }
  }

  private void insertAction(String queue, Map<String, Object> action) {
    Map<String, Object> options = new HashMap<>(action);
    Map<String, Object> fields = Map.of("MessageBody", options.remove("MessageBody"));
    insert(new OutboxTable.Row(table, UUID.randomUUID(), queue, fields, options));
  }

  private void insert(OutboxTable.Row row) {
    requireTransaction(
        TransactionSynchronizationManager.getResource(managed) instanceof ConnectionHolder holder
            && Transactions.isOpen(holder)
            && (!holder.isSynchronizedWithTransaction() || new Probe(managed).hasTransaction()));
    if (DeployCheck.isActive()) {
      return;
    }
    jdbc.execute((ConnectionCallback<Integer>) connection -> insert(connection, row));
    observer.accept(row);
  }

  private int insert(Connection connection, OutboxTable.Row row) throws SQLException {
    requireTransaction(!connection.getAutoCommit());
    Map<String, Object> fields = row.fields();
    Map<?, ?> attributes = (Map<?, ?>) fields.getOrDefault("MessageAttributes", Map.of());
    boolean hasOptions = !row.options().isEmpty();
    String sql = insertStart + (hasOptions ? " || CAST(? AS jsonb))" : ")");
    try (PreparedStatement statement = connection.prepareStatement(sql)) {
      statement.setObject(1, row.id());
      statement.setString(2, row.queue());
      statement.setObject(3, fields.get("MessageBody"), Types.VARCHAR);
      statement.setObject(4, fields.get("MessageGroupId"), Types.VARCHAR);
      statement.setObject(5, fields.get("Priority"), Types.INTEGER);
      statement.setObject(6, fields.get("DelaySeconds"), Types.INTEGER);
      statement.setArray(7, connection.createArrayOf("text", attributes.keySet().toArray()));
      statement.setArray(8, connection.createArrayOf("text", attributes.values().toArray()));
      if (hasOptions) {
        statement.setString(9, json(Map.of("fastqueue.options", row.options())));
      }
      return statement.executeUpdate();
    }
  }

  private static String json(Map<String, Object> fields) {
    try {
      return JSON.encode(fields, Object.class);
    } catch (Exception e) {
      throw new IllegalStateException("The options of a row are not JSON: " + fields, e);
    }
  }
}
