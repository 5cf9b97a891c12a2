package com.github.fastqueue.spring;

import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import javax.sql.DataSource;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.jdbc.datasource.DataSourceTransactionManager;
import org.springframework.transaction.support.TransactionTemplate;

/** The table of an outbox, for work outside the application's transactions. */
record OutboxTable(DataSource dataSource, String quotedName) {
  /**
   * An inserted row, whose transaction may not have ended.
   *
   * @param fields has the values of its columns, with the names of the API
   * @param options has the members of "fastqueue.options", and is empty for a plain row
   */
  record Row(
      OutboxTable table,
      UUID id,
      String queue,
      Map<String, Object> fields,
      Map<String, Object> options) {
    String key() {
      return (String) options.getOrDefault("MessageDeduplicationId", id.toString());
    }

    String body() {
      return (String) fields.get("MessageBody");
    }

    /** Returns "signal", "stop" or "cancel", or null if the row sends a job. */
    String action() {
      return (String) options.get("Action");
    }
  }

  /**
   * Returns those of some rows that are committed and wait for a relay, in the order of inserts.
   */
  List<UUID> waiting(Collection<UUID> ids) {
    String query =
        "SELECT id FROM " + quotedName + " WHERE id = ANY (?) AND error IS NULL ORDER BY seq";
    return new JdbcTemplate(dataSource)
        .query(
            query,
            statement ->
                statement.setArray(
                    1, statement.getConnection().createArrayOf("uuid", ids.toArray())),
            (row, number) -> row.getObject(1, UUID.class));
  }

  boolean has(UUID id) {
    String query = "SELECT 1 FROM " + quotedName + " WHERE id = ?";
    return !new JdbcTemplate(dataSource).queryForList(query, id).isEmpty();
  }

  void delete(UUID id) {
    commit("DELETE FROM " + quotedName + " WHERE id = ?", id);
  }

  void reject(UUID id, String error) {
    commit("UPDATE " + quotedName + " SET error = ? WHERE id = ?", error, id);
  }

  private void commit(String statement, Object... arguments) {
    new TransactionTemplate(new DataSourceTransactionManager(dataSource))
        .executeWithoutResult(status -> new JdbcTemplate(dataSource).update(statement, arguments));
  }
}
