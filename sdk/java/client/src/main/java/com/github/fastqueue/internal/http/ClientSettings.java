package com.github.fastqueue.internal.http;

import com.github.fastqueue.ClientOptions;
import com.github.fastqueue.Codec;
import com.github.fastqueue.Tracer;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.LogOnce;
import java.net.URI;
import java.net.URISyntaxException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;

/**
 * The options of a client, completed from defaults and from the environment variables that the
 * command line also reads.
 */
public final class ClientSettings {
  /** What the user has set in {@link ClientOptions}. Null means the default. */
  public static final class Given {
    public String url;
    public String apiKey;
    public Path apiKeyFile;
    public Path caFile;
    public Path certFile;
    public SSLContext sslContext;
    public Duration timeout;
    public Duration retryTimeout;
    public Codec codec;
    public Tracer tracer;
    public Consumer<Runnable> aroundCreate;
  }

  public final List<String> addresses;
  public final double timeout;
  public final double retryTimeout;
  public final Credential credential;
  public final Codec codec;
  public final Tracing tracing;
  public final Transport transport = new Transport(this::newHttpClient);
  public final LogOnce once = new LogOnce();
  public final Consumer<Runnable> aroundCreate;

  private final SSLContext sslContext;
  private final Path caFile;
  private final Path certFile;

  public ClientSettings(Given options, Map<String, String> env) {
    String urls = first(options.url, env.get("FASTQUEUE_URL"), "http://127.0.0.1:9080");
    addresses = Arrays.stream(urls.split(",", -1)).map(ClientSettings::address).toList();
    timeout = options.timeout == null ? 10 : Checks.seconds("timeout", options.timeout);
    retryTimeout =
        options.retryTimeout == null ? 10 : Checks.seconds("retryTimeout", options.retryTimeout);
    if (timeout < 0.001) {
      throw Errors.invalid("timeout must be at least a millisecond.");
    }
    credential =
        first(options.apiKey) != null || options.apiKeyFile != null
            ? new Credential(options.apiKey, options.apiKeyFile)
            : new Credential(
                first(env.get("FASTQUEUE_API_KEY"), env.get("FASTQUEUE_TOKEN")),
                file(null, env.get("FASTQUEUE_API_KEY_FILE")));
    codec = Objects.requireNonNullElseGet(options.codec, Codec::standard);
    tracing = new Tracing(options.tracer);
    aroundCreate = Objects.requireNonNullElse(options.aroundCreate, Runnable::run);
    sslContext = options.sslContext;
    caFile = file(options.caFile, env.get("FASTQUEUE_CA_FILE"));
    certFile = file(options.certFile, env.get("FASTQUEUE_CERT_FILE"));
  }

  private HttpClient newHttpClient() {
    HttpClient.Builder builder =
        HttpClient.newBuilder()
            .version(HttpClient.Version.HTTP_1_1)
            .proxy(HttpClient.Builder.NO_PROXY)
            .connectTimeout(Duration.ofNanos(Clock.nanos(timeout)));
    if (sslContext != null || caFile != null || certFile != null) {
      builder.sslContext(sslContext != null ? sslContext : Tls.context(caFile, certFile));
    }
    return builder.build();
  }

  private static String first(String... values) {
    return Arrays.stream(values)
        .filter(value -> value != null && !value.isEmpty())
        .findFirst()
        .orElse(null);
  }

  private static Path file(Path given, String variable) {
    return given != null || first(variable) == null ? given : Path.of(variable);
  }

  private static String address(String given) {
    String url = given.strip().replaceFirst("/+$", "").replaceFirst("/v1$", "");
    if (url.contains("@")) {
      throw Errors.invalid("The URL must not contain a credential. Set FASTQUEUE_API_KEY instead.");
    }
    String advice =
        "\""
            + url
            + "\" is not the URL of a node. Set FASTQUEUE_URL to one like http://127.0.0.1:9080.";
    try {
      var uri = new URI(url);
      if (!url.matches("https?://[^?#]*") || uri.getHost() == null || uri.getPort() > 65_535) {
        throw Errors.invalid(
            url.contains("_") ? advice + " Java takes no \"_\" in the name of a host." : advice);
      }
    } catch (URISyntaxException e) {
      throw Errors.invalid(advice);
    }
    return url;
  }
}
