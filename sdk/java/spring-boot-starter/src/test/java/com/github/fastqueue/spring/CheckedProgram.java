package com.github.fastqueue.spring;

import org.springframework.boot.SpringApplication;

/** Runs the application of {@link ListenerCheckTest}. Spring AOT needs a top-level main class. */
public final class CheckedProgram {
  private CheckedProgram() {}

  public static void main(String[] args) {
    SpringApplication.run(ListenerCheckTest.Application.class, args);
  }
}
