package com.github.fastqueue;

import com.github.fastqueue.internal.Access;
import com.github.fastqueue.internal.codec.ValueFormat;
import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.ClientSettings;
import com.github.fastqueue.internal.http.CommittedSends;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.http.SendCombiner;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Clock;
import java.lang.reflect.Type;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * The access to a cluster. Create one, and share it between threads. It need not be closed.
 *
 * <p>Calls block, and throw {@link FastQueueException}. They are retried at other nodes, and a
 * retry never stores a job twice.
 */
public final class FastQueue {
  private static final ThreadLocal<Boolean> IS_IMMEDIATE = ThreadLocal.withInitial(() -> false);

  static {
    Access.Registry.register(new ErrorBridge(), new JobBridge());
  }

  final ClientSettings settings;
  final ApiClient api;
  final SendCombiner combiner;

  /** The sets that a retried handler has found sealed, until it repeats the seal. */
  final Set<String> sealedSets = ConcurrentHashMap.newKeySet();

  /** The names of the queues that have a handler in this program. */
  final Set<String> handled = ConcurrentHashMap.newKeySet();

  final Map<String, CommittedSends> committedSends = new ConcurrentHashMap<>(); // by queue
  volatile Framework framework; // or null

  private FastQueue(ClientOptions options) {
    settings = new ClientSettings(options.given, System.getenv());
    api = new ApiClient(settings);
    combiner = new SendCombiner(api);
  }

  /** Creates a client from the variables FASTQUEUE_URL and FASTQUEUE_API_KEY, without a request. */
  public static FastQueue create() {
    return create(o -> {});
  }

  /** Creates a client with options, which replace the variables. It makes no request. */
  public static FastQueue create(Consumer<ClientOptions> options) {
    var given = new ClientOptions();
    options.accept(given);
    return new FastQueue(given);
  }

  /**
   * Lets the sends and other writes of some code happen inside an open transaction. They do not
   * wait for its commit, and a rollback does not undo them.
   */
  public static <T> T immediately(Supplier<T> calls) {
    boolean before = IS_IMMEDIATE.get();
    IS_IMMEDIATE.set(true);
    try {
      return calls.get();
    } finally {
      IS_IMMEDIATE.set(before);
    }
  }

  /** Like {@link #immediately(Supplier)}, for code without a value. */
  public static void immediately(Runnable calls) {
    immediately(() -> {
      calls.run();
      return null;
    });
  }

  /**
   * Names a queue whose payloads have a type, and whose results are any JSON. It makes no request,
   * so call {@link JobQueue#create()} if the queue may not exist.
   */
  public <I> JobQueue<I, Object> queue(String name, Class<I> payload) {
    return typed(name, payload, Object.class, false);
  }

  /** Names a queue whose payloads and results have types, without a request. */
  public <I, O> JobQueue<I, O> queue(String name, Class<I> payload, Class<O> result) {
    return typed(name, payload, result, true);
  }

  /** Names a queue whose payloads have a generic type, and whose results are any JSON. */
  public <I> JobQueue<I, Object> queue(String name, TypeRef<I> payload) {
    return typed(name, payload.type(), Object.class, false);
  }

  /** Names a queue with generic types, such as {@code new TypeRef<List<Image>>() {}}. */
  public <I, O> JobQueue<I, O> queue(String name, TypeRef<I> payload, TypeRef<O> result) {
    return typed(name, payload.type(), result.type(), true);
  }

  /** Names a queue with types from reflection. It is for frameworks. */
  public JobQueue<Object, Object> queue(String name, Type payload, Type result) {
    return typed(name, payload, result, true);
  }

  /**
   * Names a queue whose payloads and results are plain text instead of JSON, like the bodies of
   * "fastqueue send". A missing result is the empty string.
   */
  public JobQueue<String, String> textQueue(String name) {
    return new JobQueue<>(
        this, name, ValueFormat.text("payload"), ValueFormat.text("result"), false);
  }

  /** Names whichever set has this name, without a request. */
  public JobSet set(String name) {
    return new JobSet(this, name);
  }

  /**
   * Returns the jobs with this key or ID from all queues that the caller may see, also ended ones.
   */
  public List<FoundJob<Object>> find(String keyOrId) {
    return find(keyOrId, null);
  }

  /** Also searches the queues with {@code deduplicatePerGroup}, which need the group. */
  public List<FoundJob<Object>> find(String keyOrId, String group) {
    return Search.find(api, keyOrId, group);
  }

  /**
   * Returns the open and finished jobs that match a filter, oldest first, as in {@code jobs(f ->
   * f.group("c17"))}. It searches the queues for which the caller has the receive permission. The
   * stream makes further requests as you read it, and misses no job that changes its state.
   */
  public Stream<FoundJob<Object>> jobs(Consumer<JobFilter> filter) {
    return Search.jobs(api, filter);
  }

  /** Counts the jobs that {@link #jobs} would return, up to 10,000. */
  public JobCounts count(Consumer<JobFilter> filter) {
    return Search.count(api, filter);
  }

  /**
   * Deletes the customer schedules, open jobs and finished jobs of a group in all queues. It needs
   * the manage permission, and is safe to repeat after any error. Like a send, it throws inside a
   * transaction of Spring.
   *
   * @throws FastQueueException.ErasureIncomplete if something stays, such as a compensation
   */
  public Erasure erase(String group) {
    return Erasure.run(this, group, null);
  }

  /** Erases a group only in the queues whose names begin with a prefix, such as "shop.". */
  public Erasure erase(String group, String prefix) {
    return Erasure.run(this, group, Checks.notEmpty("prefix", prefix));
  }

  /**
   * Returns the state of the cluster, with the names of the API. It asks each address at most once,
   * so it suits a health check.
   */
  public Map<String, Object> cluster() {
    return api.call(Request.get("/v1/cluster", "level").withoutRetry()).toMap();
  }

  /**
   * Makes this the client of an application. Later calls of {@link JobQueue#create()} also declare
   * their queue for a {@link Deployment}, and it keeps results. This method is for frameworks.
   */
  public void recordCreates() {
    api.declared.clear();
    api.recordsCreates = true;
  }

  /** Lets the client and its workers follow an application's transactions. It is for frameworks. */
  public void join(Framework framework) {
    this.framework = framework;
  }

  /**
   * Gives the jobs of {@link JobQueue#sendOnCommit} that still wait the retry timeout to arrive. A
   * framework calls it when the application ends.
   */
  public void flush() {
    double deadline = Clock.now() + settings.retryTimeout;
    committedSends.values().forEach(sends -> sends.flush(deadline));
  }

  void checkNoTransaction() {
    if (framework != null && !IS_IMMEDIATE.get() && framework.isInTransaction()) {
      throw new InTransactionException();
    }
  }

  private <I, O> JobQueue<I, O> typed(
      String name, Type payload, Type result, boolean hasResultType) {
    Codec codec = settings.codec;
    return new JobQueue<>(
        this,
        name,
        new ValueFormat<>("payload", payload, codec),
        new ValueFormat<>("result", result, codec),
        hasResultType);
  }
}
