package com.github.fastqueue;

import static com.github.fastqueue.Support.until;

import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.extension.ExtendWith;

/** A worker with a queue for workflows, and a second queue that they send to. */
@ExtendWith(FastQueueExtension.class)
abstract class WorkflowFixture {
  static final Duration DAY = Duration.ofDays(1);

  final Worker worker = new Worker();
  final Warnings warnings = new Warnings();
  final AtomicInteger runs = new AtomicInteger();
  final List<String> events = new CopyOnWriteArrayList<>();
  FastQueue client;
  JobQueue<String, String> jobs;
  JobQueue<String, String> mails;

  @BeforeEach
  void createQueues(FastQueue client) {
    this.client = client;
    jobs = client.textQueue("jobs").create(s -> s.maxAttempts(3).retryDelay(Duration.ZERO));
    mails = client.textQueue("mails").create();
  }

  @AfterEach
  void stop() {
    worker.close();
    warnings.close();
  }

  JobHandle<String> run(Handler<String, String> handler) {
    worker.add(jobs, handler).start();
    return jobs.send("a", Support::keep);
  }

  List<String> takeMails() {
    var taken = new CopyOnWriteArrayList<String>();
    Support.drain(mails, Handler.of((text, job) -> taken.add(text)));
    return taken;
  }

  /** Fills the queue of mails also for follow-up jobs, which can exceed its length. */
  void fillMails() {
    mails.sendMany(List.of("old", "old"));
    mails.update(s -> s.maxLength(1));
  }

  static void untilWaiting(JobHandle<?> job, String name) throws InterruptedException {
    until(
        "the job waits at " + name,
        () -> job.status().waiting().filter(wait -> wait.name().equals(name)).isPresent());
  }

  static void untilProgress(JobHandle<?> job, String text) throws InterruptedException {
    until("the progress has " + text, () -> job.status().progress().orElse("").contains(text));
  }

  static List<Object> followUps(TestRun.Result<?> result) {
    return result.followUps().stream().map(TestRun.Sent::data).toList();
  }

  /** Runs a step whose only effect is an event. */
  void step(Job job, String name, Consumer<StepOptions> options) {
    job.step(name, () -> events.add(name), options);
  }

  static JobStatus endOf(JobHandle<?> job) throws InterruptedException {
    until("the job has ended", () -> job.status().hasEnded());
    return job.status();
  }

  static Job.Action throwing(Exception error) {
    return () -> {
      throw error;
    };
  }
}
