package com.github.fastqueue;

import com.github.fastqueue.internal.http.ClientSettings;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Consumer;
import javax.net.ssl.SSLContext;

/** The addresses, the credential and the timeouts of a client. Null means the default. */
public final class ClientOptions {

  final ClientSettings.Given given = new ClientSettings.Given();

  ClientOptions() {}

  /**
   * The address of a node or a load balancer, or several with commas. Default: FASTQUEUE_URL, or
   * else http://127.0.0.1:9080.
   */
  public ClientOptions url(String url) {
    given.url = url;
    return this;
  }

  /**
   * An API key or access token. If there is none, the first call fails. Default: FASTQUEUE_API_KEY
   * or FASTQUEUE_TOKEN.
   */
  public ClientOptions apiKey(String apiKey) {
    given.apiKey = apiKey;
    return this;
  }

  /**
   * A file with a key or token, which can change while the program runs. It overrides {@link
   * #apiKey}. Default: FASTQUEUE_API_KEY_FILE, unless you give a key.
   */
  public ClientOptions apiKeyFile(Path apiKeyFile) {
    given.apiKeyFile = apiKeyFile;
    return this;
  }

  /**
   * A PEM file with the certificate authority of the nodes, which replaces those of the JVM.
   * Default: FASTQUEUE_CA_FILE.
   */
  public ClientOptions caFile(Path caFile) {
    given.caFile = caFile;
    return this;
  }

  /**
   * One PEM file with a client certificate and its key in PKCS #8. Default: FASTQUEUE_CERT_FILE.
   */
  public ClientOptions certFile(Path certFile) {
    given.certFile = certFile;
    return this;
  }

  /** Your own TLS settings, which replace {@link #caFile} and {@link #certFile}. Default: none. */
  public ClientOptions sslContext(SSLContext sslContext) {
    given.sslContext = sslContext;
    return this;
  }

  /** The time for one attempt at one node. A call with retries can take longer. Default: 10 s. */
  public ClientOptions timeout(Duration timeout) {
    given.timeout = timeout;
    return this;
  }

  /**
   * The time for which a call is retried after it has failed at every node. Then it throws {@link
   * FastQueueException.Unavailable}, whose outcome says whether it may have had an effect. Default:
   * 10 s.
   */
  public ClientOptions retryTimeout(Duration retryTimeout) {
    given.retryTimeout = retryTimeout;
    return this;
  }

  /**
   * Converts payloads, results, signals and the values of steps. Default: {@link Codec#standard}.
   */
  public ClientOptions codec(Codec codec) {
    given.codec = codec;
    return this;
  }

  /** Records sends, jobs and steps, such as an {@link OpenTelemetryTracer}. Default: none. */
  public ClientOptions tracer(Tracer tracer) {
    given.tracer = tracer;
    return this;
  }

  /**
   * Runs the requests of each {@link JobQueue#create()}. A framework can so repeat them later, if
   * the cluster is down during its start. Default: none.
   */
  public ClientOptions aroundCreate(Consumer<Runnable> runner) {
    given.aroundCreate = runner;
    return this;
  }
}
