package com.github.fastqueue.spring;

import com.github.fastqueue.JobQueue;
import com.github.fastqueue.SendOptions;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.sql.Types;
import java.util.Arrays;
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
 *
 * <p>It inserts rows into the table of {@code fastqueue relay --print-schema}, and makes no request
 * to the cluster. <b>The rows wait until {@code fastqueue relay} sends them.</b>
 */
public final class FastQueueOutbox {
  private static final Set<String> FIELDS_WITH_A_COLUMN =
      Set.of(
          "MessageBody",
          "MessageGroupId",
          "Priority",
          "DelaySeconds",
          "MessageAttributes",
          "MessageDeduplicationId");
  private static final Pattern UUID_TEXT =
      Pattern.compile("[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}");

  private final DataSource managed; // the key under which a transaction keeps its connection
  private final JdbcTemplate jdbc;
  private final OutboxTable table;
  private final String insert;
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
    insert =
        "INSERT INTO "
            + quotedName
            + " (id, queue, body, message_group, priority, delay_seconds, attributes)"
            + " VALUES (?, ?, ?, ?, ?, ?, jsonb_object(?, ?))";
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
   * @param options can be {@code group}, {@code priority}, {@code attribute} and {@code delay},
   *     which counts from the time when the relay sends the row. A {@code key} must be a UUID in
   *     lower case, and is the primary key of the row until then
   * @throws IllegalTransactionStateException if the data source is not in a transaction
   */
  public <I> String send(JobQueue<I, ?> queue, I data, Consumer<SendOptions> options) {
    Map<String, Object> fields = queue.entry(data, options);
    String key = (String) fields.get("MessageDeduplicationId");
    boolean keyFits = key == null || UUID_TEXT.matcher(key).matches();
    if (!keyFits || !FIELDS_WITH_A_COLUMN.containsAll(fields.keySet())) {
      throw new IllegalArgumentException(
          "The outbox has no column for at, key, ifExists, keep or set. Use only group, priority,"
              + " delay and attribute. To keep results, give the queue keepFinished."
              + " A key works only if it is a UUID, such as one from UUID.nameUUIDFromBytes.");
    }
    requireTransaction(
        TransactionSynchronizationManager.getResource(managed) instanceof ConnectionHolder holder
            && Transactions.isOpen(holder)
            && (!holder.isSynchronizedWithTransaction() || new Probe(managed).hasTransaction()));
    UUID id = key == null ? UUID.randomUUID() : UUID.fromString(key);
    ConnectionCallback<Integer> row = connection -> insert(connection, id, queue.name(), fields);
    jdbc.execute(row);
    observer.accept(new OutboxTable.Row(table, id, queue.name(), fields));
    return id.toString();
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

  private int insert(Connection connection, UUID id, String queue, Map<String, Object> fields)
      throws SQLException {
    requireTransaction(!connection.getAutoCommit());
    Map<?, ?> attributes = (Map<?, ?>) fields.getOrDefault("MessageAttributes", Map.of());
    try (PreparedStatement statement = connection.prepareStatement(insert)) {
      statement.setObject(1, id);
      statement.setString(2, queue);
      statement.setObject(3, fields.get("MessageBody"), Types.VARCHAR);
      statement.setObject(4, fields.get("MessageGroupId"), Types.VARCHAR);
      statement.setObject(5, fields.get("Priority"), Types.INTEGER);
      statement.setObject(6, fields.get("DelaySeconds"), Types.INTEGER);
      statement.setArray(7, connection.createArrayOf("text", attributes.keySet().toArray()));
      statement.setArray(8, connection.createArrayOf("text", attributes.values().toArray()));
      return statement.executeUpdate();
    }
  }
}
