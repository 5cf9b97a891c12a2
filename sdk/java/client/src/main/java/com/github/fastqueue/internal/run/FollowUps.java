package com.github.fastqueue.internal.run;

import static com.github.fastqueue.internal.Access.JOBS;

import com.github.fastqueue.GiveUp;
import com.github.fastqueue.internal.http.OutgoingMessage;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;

/** The jobs that a run or a step has added with job.send. Several threads can use it. */
public final class FollowUps {
  private static final int MAX_JOBS = 500;

  private final List<OutgoingMessage> jobs = new ArrayList<>();
  private long bytes;

  /** Returns the value of the field "Send". */
  public static List<Map<String, Object>> entries(List<OutgoingMessage> jobs) {
    var entries = new ArrayList<Map<String, Object>>();
    for (OutgoingMessage next : jobs) {
      Map<String, Object> entry = next.fields();
      entry.put("Queue", next.queue.name());
      entries.add(entry);
    }
    return entries;
  }

  public static List<String> queues(List<OutgoingMessage> jobs) {
    return jobs.stream().map(next -> next.queue.name()).toList();
  }

  synchronized void add(OutgoingMessage next) {
    if (jobs.size() == MAX_JOBS || bytes + next.size() > OutgoingMessage.MAX_BYTES) {
      throw JOBS.fromLibrary(
          new GiveUp(
              "A job can have 500 follow-up jobs with 1 MiB together. Send more with queue.sendMany."));
    }
    jobs.add(next);
    bytes += next.size();
  }

  public synchronized void drop(OutgoingMessage next) {
    if (jobs.remove(next)) {
      bytes -= next.size();
    }
  }

  /**
   * Wraps work that middleware may repeat, so that each call drops the jobs of the previous one.
   */
  Callable<Object> repeatable(Callable<Object> work) {
    int[] kept = {Integer.MAX_VALUE};
    return () -> {
      kept[0] = keep(kept[0]);
      return work.call();
    };
  }

  public synchronized List<OutgoingMessage> list() {
    return List.copyOf(jobs);
  }

  /** Drops all but the first jobs, and returns how many remain. */
  private synchronized int keep(int most) {
    while (jobs.size() > most) {
      bytes -= jobs.remove(jobs.size() - 1).size();
    }
    return jobs.size();
  }
}
