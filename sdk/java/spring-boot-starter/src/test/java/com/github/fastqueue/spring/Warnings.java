package com.github.fastqueue.spring;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.LogRecord;
import java.util.logging.Logger;
import java.util.logging.StreamHandler;

/** Records the library's warnings until it is closed. */
final class Warnings extends StreamHandler implements AutoCloseable {
  private final Logger logger = Logger.getLogger("fastqueue");
  private final List<String> lines = new CopyOnWriteArrayList<>();
  private final Level level;

  Warnings() {
    this(Level.WARNING);
  }

  Warnings(Level level) {
    this.level = level;
    logger.addHandler(this);
  }

  List<String> with(String text) {
    return lines.stream().filter(line -> line.contains(text)).toList();
  }

  @Override
  public synchronized void publish(LogRecord line) {
    if (line.getLevel().equals(level)) {
      lines.add(line.getMessage());
    }
  }

  @Override
  public synchronized void close() {
    logger.removeHandler(this);
  }
}
