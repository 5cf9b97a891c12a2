package org.springframework.security.core.context;

/** Has the names by which the starter finds Spring Security, on which the tests do not depend. */
public final class SecurityContextHolder {
  /** Clears the user of this thread. */
  public interface Strategy {
    void clearContext();
  }

  public static final ThreadLocal<String> USER = new ThreadLocal<>();

  private SecurityContextHolder() {}

  public static Strategy getContextHolderStrategy() {
    return USER::remove;
  }
}
