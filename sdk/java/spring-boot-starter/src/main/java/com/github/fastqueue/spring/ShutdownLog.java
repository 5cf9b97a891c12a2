package com.github.fastqueue.spring;

import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;

/**
 * Keeps the client's log during a drain. It reaches Boot's log through a handler of
 * java.util.logging, which drops all handlers when the JVM begins to shut down. Filters stay.
 */
final class ShutdownLog {
  private static final Logger CLIENT = Logger.getLogger("fastqueue");
  private static final Log LOG = LogFactory.getLog("fastqueue.shutdown");

  private ShutdownLog() {}

  static void install() {
    if (CLIENT.getFilter() == null) {
      CLIENT.setFilter(ShutdownLog::rescue);
    }
  }

  private static boolean rescue(LogRecord record) {
    if (Logger.getLogger("").getHandlers().length == 0) {
      if (record.getLevel().equals(Level.SEVERE)) {
        LOG.error(record.getMessage(), record.getThrown());
      } else if (record.getLevel().equals(Level.WARNING)) {
        LOG.warn(record.getMessage(), record.getThrown());
      }
    }
    return true;
  }
}
