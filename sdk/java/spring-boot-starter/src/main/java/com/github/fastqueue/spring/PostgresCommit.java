package com.github.fastqueue.spring;

import java.sql.Connection;
import java.sql.SQLException;
import org.postgresql.core.BaseConnection;
import org.postgresql.core.TransactionState;
import org.springframework.jdbc.UncategorizedSQLException;
import org.springframework.jdbc.datasource.ConnectionHolder;
import org.springframework.transaction.TransactionManager;

/**
 * Rejects the commit after a failed statement, which PostgreSQL turns into a silent rollback. It
 * loads only if the application has the driver and spring-jdbc.
 */
final class PostgresCommit {
  private PostgresCommit() {}

  /** Makes no query, because the driver knows the state of the transaction. */
  static void check(TransactionManager manager) {
    if (Transactions.holderOf(manager) instanceof ConnectionHolder holder
        && hasFailed(holder.getConnection())) {
      // After a TransactionException, Spring would not roll back.
      throw new IllegalStateException(
          "The job has caught the error of an SQL statement, so PostgreSQL cannot commit its"
              + " transaction. Let the error pass, or use ON CONFLICT or a savepoint.");
    }
  }

  private static boolean hasFailed(Connection connection) {
    try {
      return connection.isWrapperFor(BaseConnection.class)
          && connection.unwrap(BaseConnection.class).getTransactionState()
              == TransactionState.FAILED;
    } catch (SQLException e) {
      throw new UncategorizedSQLException("Reading the state of the transaction", null, e);
    }
  }
}
