package com.github.fastqueue.internal.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import java.net.URLEncoder;

/**
 * A request of the HTTP API.
 *
 * @param body null for none
 * @param expect a field that every success of a node has, or null
 * @param waitTime the seconds for which the node may hold it
 * @param deadline ends its retries
 * @param key the idempotency key of the caller, or null
 */
public record Request(
    String method,
    String path,
    Object body,
    Effect effect,
    String expect,
    int waitTime,
    double deadline,
    boolean isRetried,
    String key) {
  /** What a second attempt would do. */
  public enum Effect {
    NONE,
    REPEATABLE,
    /** It is not repeated after an unknown outcome. */
    ONCE,
    /** An idempotency key makes it safe to repeat. */
    KEYED
  }

  public Request(String method, String path, Object body, Effect effect, String expect) {
    this(method, path, body, effect, expect, 0, Clock.NEVER, true, null);
  }

  public static Request get(String path, String expect) {
    return new Request("GET", path, null, Effect.NONE, expect);
  }

  /** Changes a queue or a set. */
  public static Request write(String method, String path, Object body) {
    return new Request(method, path, body, Effect.REPEATABLE, "name");
  }

  public static String escape(String value) {
    return URLEncoder.encode(value, UTF_8);
  }

  public Request waiting(int seconds, double until) {
    return new Request(method, path, body, effect, expect, seconds, until, isRetried, key);
  }

  public Request withoutRetry() {
    return new Request(method, path, body, effect, expect, waitTime, deadline, false, key);
  }

  public Request withKey(String own) {
    return new Request(method, path, body, effect, expect, waitTime, deadline, isRetried, own);
  }

  /** Returns the body as a node would read it. */
  public Fields bodyFields() {
    return Fields.parse(body == null ? "{}" : Json.write(body));
  }
}
