package com.github.fastqueue.spring;

import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.boot.convert.DurationUnit;
import org.springframework.core.env.Environment;

/**
 * The properties that begin with {@code fastqueue}.
 *
 * @param url Addresses of nodes. The default is http://127.0.0.1:9080.
 * @param apiKey API key or access token.
 * @param apiKeyFile File with an API key or a token, which can change while the application runs.
 * @param timeout Time for one attempt of a request.
 * @param retryTimeout Time for all attempts of a request, and for the first connection.
 * @param ssl Settings for HTTPS.
 * @param listeners Settings for all listeners.
 * @param outbox Settings for sends in a transaction.
 * @param check Settings for the check before a deploy.
 * @param appName Name of the app that owns the listeners' queues. The default is
 *     spring.application.name.
 * @param sync Settings for the sync of queues and schedules in a deploy.
 * @param export Settings for the export of queues and schedules.
 */
@ConfigurationProperties(prefix = "fastqueue", ignoreUnknownFields = false)
public record FastQueueProperties(
    List<String> url,
    String apiKey,
    String apiKeyFile,
    @DefaultValue("10s") @DurationUnit(ChronoUnit.SECONDS) Duration timeout,
    @DefaultValue("10s") @DurationUnit(ChronoUnit.SECONDS) Duration retryTimeout,
    @DefaultValue Ssl ssl,
    @DefaultValue Listeners listeners,
    @DefaultValue Outbox outbox,
    @DefaultValue Check check,
    String appName,
    @DefaultValue Sync sync,
    @DefaultValue Export export) {

  /**
   * Returns null without a name. Spring's name is free text, so it counts only if it fits a tag.
   */
  String appNameOrDefault(Environment environment) {
    if (appName != null && !appName.isEmpty()) {
      return appName;
    }
    String name = environment.getProperty("spring.application.name", "");
    return name.matches("[^/\\p{Cntrl}]{1,60}") ? name : null;
  }

  /** Leaves out the API key. */
  @Override
  public String toString() {
    return "FastQueueProperties[url=" + url + "]";
  }

  /**
   * Settings for HTTPS.
   *
   * @param bundle Name of the SSL bundle with the certificate authority and a client certificate.
   */
  public record Ssl(String bundle) {}

  /**
   * Settings for all listeners.
   *
   * @param enabled Whether to run listeners and write their schedules. Turn it off to only send.
   * @param drainTime Time that running jobs get when the application stops.
   * @param visibilityTimeout Time until others get the jobs of a process that has died.
   */
  public record Listeners(
      @DefaultValue("true") boolean enabled,
      @DefaultValue("20s") @DurationUnit(ChronoUnit.SECONDS) Duration drainTime,
      @DefaultValue("30s") @DurationUnit(ChronoUnit.SECONDS) Duration visibilityTimeout) {}

  /**
   * Settings for sends in a transaction.
   *
   * @param table Table that the relay reads, as TABLE or SCHEMA.TABLE. It is case-sensitive.
   */
  public record Outbox(@DefaultValue("fastqueue_outbox") String table) {}

  /**
   * Settings for the check before a deploy.
   *
   * @param enabled Whether to replay open jobs against the listeners and exit, instead of starting.
   * @param sample Waiting jobs of each listener to replay, and as many other open ones.
   */
  public record Check(boolean enabled, @DefaultValue("100") int sample) {}

  /**
   * Settings for the sync of queues and schedules in a deploy.
   *
   * @param enabled Whether to make queues and schedules match the code and exit, instead of
   *     starting.
   * @param prune Whether the sync also retires the listeners and settings that the code has lost.
   */
  public record Sync(boolean enabled, boolean prune) {}

  /**
   * Settings for the export of queues and schedules.
   *
   * @param file File to write for "fastqueue apply". The application then exits instead of
   *     starting.
   */
  public record Export(String file) {}
}
