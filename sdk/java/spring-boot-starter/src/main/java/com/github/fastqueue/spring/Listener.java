package com.github.fastqueue.spring;

import static java.util.Objects.requireNonNullElse;

import com.github.fastqueue.BatchHandler;
import com.github.fastqueue.Codec;
import com.github.fastqueue.Deployment;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.Middleware;
import com.github.fastqueue.SendOptions.IfExists;
import com.github.fastqueue.WorkOptions;
import com.github.fastqueue.Worker;
import java.lang.reflect.Method;
import java.lang.reflect.Type;
import java.time.Duration;
import java.time.ZoneId;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.springframework.beans.factory.config.ConfigurableBeanFactory;
import org.springframework.beans.factory.config.EmbeddedValueResolver;
import org.springframework.boot.convert.DurationStyle;
import org.springframework.core.annotation.AnnotatedElementUtils;

/** An annotated method with its queue and schedule. Creating it checks them, without a request. */
final class Listener {
  /** What all listeners share. */
  record Shared(
      FastQueue client,
      Codec codec,
      ConfigurableBeanFactory beans,
      List<JobQueue<?, ?>> queues,
      List<Middleware> middleware,
      Consumer<WorkOptions> options) {}

  private final Shared shared;
  private final String name;
  private final FastQueueListener annotation;
  private final ListenerMethod method;
  private final Validation validation;
  private final JobQueue<Object, Object> queue;
  private final boolean isBatch;
  private final int concurrency;
  private final Duration timeLimit;
  private final String scheduleName;
  private final Consumer<Deployment> addSchedule; // null unless it has a schedule that is on
  private final Set<Thread> threads = ConcurrentHashMap.newKeySet(); // of the running jobs

  Listener(Shared shared, Object bean, Class<?> type, Method annotated) {
    this.shared = shared;
    name = nameOf(type, annotated);
    annotation = AnnotatedElementUtils.findMergedAnnotation(annotated, FastQueueListener.class);
    if (annotation == null) {
      throw new IllegalArgumentException("@FastQueueSchedule also needs @FastQueueListener");
    }
    isBatch = !annotation.batchSize().isEmpty();
    if (!isBatch && !annotation.batchWait().isEmpty()) {
      throw new IllegalArgumentException("batchWait also needs batchSize");
    }
    if (isBatch && annotation.middleware() && !shared.middleware().isEmpty()) {
      throw new IllegalArgumentException(
          "Middleware beans wrap one job, not a batch. Set middleware = false to run without them");
    }
    method = new ListenerMethod(bean, type, annotated, isBatch);
    validation = new Validation(shared.beans(), bean, annotated);
    queue = annotation.text() ? textQueue() : jsonQueue();
    concurrency =
        parseCount("concurrency", resolveOr(annotation.concurrency(), isBatch ? "2" : "1"));
    timeLimit = parseDuration("timeLimit", resolve(annotation.timeLimit()));
    newWorker(); // checks the ranges of the options
    var schedule = AnnotatedElementUtils.findMergedAnnotation(annotated, FastQueueSchedule.class);
    scheduleName = schedule == null ? null : resolveOr(schedule.name(), queue());
    addSchedule = schedule == null ? null : parseSchedule(schedule);
  }

  static String nameOf(Class<?> type, Method method) {
    return type.getName() + "." + method.getName();
  }

  String queue() {
    return queue.name();
  }

  /** Returns null if it has no schedule. */
  String scheduleName() {
    return scheduleName;
  }

  void addTo(Deployment deployment) {
    deployment.addJobType(queue);
    if (addSchedule != null) {
      addSchedule.accept(deployment);
    }
  }

  void deleteScheduleIfOff() {
    if (scheduleName != null && addSchedule == null) {
      queue.unschedule(scheduleName);
    }
  }

  /** The cluster deletes a temporary queue during a slow start or a long disconnection. */
  void restoreQueue() {
    shared.queues().stream()
        .filter(bean -> bean.name().equals(queue()))
        .forEach(JobQueue::restoreIfTemporary);
  }

  Worker newWorker() {
    if (isBatch) {
      int size = parseCount("batchSize", resolve(annotation.batchSize()));
      Duration wait = parseDuration("batchWait", resolveOr(annotation.batchWait(), "500ms"));
      return new Worker().addBatch(queue, size, wait, new Batch(), this::configure);
    }
    return new Worker().add(queue, this::handle, this::configure);
  }

  /** Reports whether one of its jobs has called System.exit, or is closing the context. */
  boolean isExiting() {
    return threads.contains(Thread.currentThread())
        || threads.stream()
            .flatMap(thread -> Stream.of(thread.getStackTrace()))
            .anyMatch(frame -> frame.getClassName().equals("java.lang.Shutdown"));
  }

  /** Explains why the cluster does not let this listener start. */
  ListenerException cannotStart(Throwable cause) {
    String subject = "The listener " + name + " cannot start on the queue " + queue();
    return ListenerException.of(subject, queue(), cause);
  }

  @Override
  public String toString() {
    return name;
  }

  private void configure(WorkOptions options) {
    options.concurrency(concurrency).timeLimit(timeLimit);
    if (annotation.byGroup()) {
      options.byGroup();
    }
    if (annotation.middleware()) {
      shared.middleware().forEach(options::middleware);
    }
    shared.options().accept(options);
  }

  private final class Batch implements BatchHandler<Object> {
    @Override
    public void check(Object payload, Job job) {
      validate(payload, method.arguments(Collections.singletonList(payload), List.of(job)));
    }

    @Override
    public List<?> handle(List<Object> payloads, List<Job> jobs) throws Exception {
      return (List<?>) invoke(method.arguments(payloads, jobs));
    }
  }

  private Object handle(Object payload, Job job) throws Exception {
    Object[] arguments = method.arguments(payload, job);
    validate(payload, arguments);
    return invoke(arguments);
  }

  private void validate(Object payload, Object[] arguments) {
    if (payload == null && method.payloadType() != null) {
      throw new GiveUp("invalid_payload: it is null, but " + name + " needs a value");
    }
    validation.check(payload, arguments);
  }

  private Object invoke(Object[] arguments) throws Exception {
    if (JobScope.current() != null) { // a check has no scope
      JobScope.current().listener = name;
    }
    threads.add(Thread.currentThread());
    try {
      return method.invoke(arguments);
    } finally {
      threads.remove(Thread.currentThread());
    }
  }

  private JobQueue<Object, Object> jsonQueue() {
    Type result = requireNonNullElse(method.resultType(), Object.class);
    return shared.client().queue(resolve(annotation.queue()), payloadType(), result);
  }

  @SuppressWarnings("unchecked") // the method takes and returns only strings
  private JobQueue<Object, Object> textQueue() {
    boolean mayHaveErrors = isBatch && method.resultType() == Object.class;
    if (Stream.of(method.payloadType(), mayHaveErrors ? null : method.resultType())
        .anyMatch(type -> type != null && type != String.class)) {
      throw new IllegalArgumentException("with text = true, its payload and result are strings");
    }
    JobQueue<?, ?> text = shared.client().textQueue(resolve(annotation.queue()));
    return (JobQueue<Object, Object>) text;
  }

  private Type payloadType() {
    return requireNonNullElse(method.payloadType(), Object.class);
  }

  /** Returns null for the expression "-". */
  private Consumer<Deployment> parseSchedule(FastQueueSchedule schedule) {
    String cron = Cron.toCrontab(resolve(schedule.cron()));
    if (cron.equals("-")) {
      return null;
    }
    ZoneId zone = ZoneId.of(resolve(schedule.zone()));
    Object payload = parsePayload(resolve(schedule.payload()));
    String key = "schedule:" + scheduleName;
    return deployment ->
        deployment.addSchedule(
            queue, scheduleName, cron, zone, payload, o -> o.key(key).ifExists(IfExists.IGNORE));
  }

  private Object parsePayload(String text) {
    try {
      return annotation.text() ? text : shared.codec().decode(text, payloadType());
    } catch (Exception e) {
      throw new IllegalArgumentException(
          "the payload " + text + " of its schedule does not fit: " + e.getMessage(), e);
    }
  }

  private static int parseCount(String option, String text) {
    if (!text.matches("[0-9]{1,9}")) {
      throw new IllegalArgumentException(option + " must be a number, but it is \"" + text + "\"");
    }
    return Integer.parseInt(text);
  }

  private static Duration parseDuration(String option, String text) {
    if (text.matches("[0-9]+")) { // Spring would read milliseconds
      throw new IllegalArgumentException(option + " needs a unit, as in \"" + text + "s\"");
    }
    return text.isEmpty() ? null : DurationStyle.detectAndParse(text);
  }

  private String resolveOr(String text, String fallback) {
    String resolved = resolve(text);
    return resolved.isEmpty() ? fallback : resolved;
  }

  private String resolve(String text) {
    return requireNonNullElse(
        new EmbeddedValueResolver(shared.beans()).resolveStringValue(text), "");
  }
}
