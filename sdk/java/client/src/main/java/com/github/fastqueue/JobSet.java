package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Checks;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Counts the jobs that are sent with {@link SendOptions#set}, and sends its own job when it is
 * sealed and all have ended. The handle from {@link JobQueue#createSet} never means a later set
 * with the same name.
 */
public final class JobSet {
  /** The latest set that the job of this thread has from ensureSet. */
  private static final ThreadLocal<JobSet> FILLING = new ThreadLocal<>();

  private final FastQueue client;
  private final String name;
  private final String path;
  private volatile Fields own; // as its creation has seen it; null: any set with this name
  private volatile boolean awaitsFollowUps;

  JobSet(FastQueue client, String name) {
    this.client = client;
    this.name = Checks.name("set", name);
    this.path = "/v1/sets/" + name;
  }

  /** Returns the name of the set. */
  public String name() {
    return name;
  }

  /** Says that all jobs are sent. From then on, only their follow-up jobs can join. */
  public SetStatus seal() {
    if (awaitsFollowUps) {
      throw Errors.invalid(
          "Set "
              + name
              + " would end without the jobs of job.send, which are sent only when the"
              + " handler returns. Send them with queue.sendMany.");
    }
    return SetStatus.of(change("POST", "/seal"));
  }

  /** Returns the counts so far. */
  public SetStatus status() {
    return SetStatus.of(look());
  }

  /**
   * Waits until the set has ended or expired. Only a sealed set can end.
   *
   * @param timeout null means forever
   * @throws FastQueueException.WaitTimeout after the timeout
   */
  public SetStatus await(Duration timeout) {
    return SetStatus.of(
        client.api.await(
            "Set " + name,
            timeout,
            (wait, deadline) -> {
              Fields shown =
                  look(Request.get(path + "?wait=" + wait, "name").waiting(wait, deadline));
              return shown.has("ended") ? shown : null;
            }));
  }

  /**
   * Returns the members in one queue that have ended, with their results. Only dead and kept ones
   * still exist, and those in a dead-letter queue are left out. It needs the right receive.
   */
  public <O> Stream<FoundJob<O>> jobs(JobQueue<?, O> queue) {
    look();
    return Search.members(client.api, name, queue);
  }

  /** Like {@link #jobs(JobQueue)}, for every queue that the caller may read. */
  public Stream<FoundJob<Object>> jobs() {
    look();
    return Search.members(client.api, name);
  }

  /** Deletes the set, which then never sends its job. Returns false if there was none. */
  public boolean delete() {
    return ApiClient.deleted(() -> change("DELETE", ""), "set_not_found");
  }

  /** Deletes the set and its open jobs. It needs the right manage on their queues. */
  public boolean cancel() {
    return ApiClient.deleted(() -> change("DELETE", "?cancel=true"), "set_not_found");
  }

  /** Records that the running job will send a member of a set when its handler returns. */
  static void noteFollowUp(Job job, OutgoingMessage message) {
    JobSet filling = FILLING.get();
    if (filling != null
        && filling.name.equals(message.option("Set"))
        && !job.set().equals(Optional.of(filling.name))) {
      filling.awaitsFollowUps = true;
    }
  }

  static void forgetFilling() {
    FILLING.remove();
  }

  <I> JobSet create(JobQueue<I, ?> queue, Message<I> job, boolean mayExist) {
    var fields = new LinkedHashMap<String, Object>(Map.of("name", name, "queue", queue.name()));
    if (job != null) {
      OutgoingMessage message = queue.ref.outgoing(job.data(), job.options());
      if (message.option("IfExists") != null) {
        throw Errors.invalid(
            "A set sends its job exactly once, so that takes no ifExists. Use ensureSet.");
      }
      fields.put("message", message.fields());
    }
    client.sealedSets.remove(name);
    Request creation = Request.write("POST", "/v1/sets", fields);
    try {
      own = client.api.call(creation);
    } catch (FastQueueException e) {
      if (!e.code().equals("set_exists") || !(mayExist || Errors.isInDoubt(e))) {
        throw e;
      }
      if (mayExist) {
        Fields shown = look();
        if (!shown.text("queue").equals(queue.name())
            || shown.flag("has_message") != (job != null)) {
          throw e.advise(
              "It differs in its queue or in having a job, so ensureSet does not apply.");
        }
        resume(shown, creation);
      }
    }
    if (mayExist) {
      FILLING.set(this);
    }
    return this;
  }

  private void resume(Fields shown, Request creation) {
    own = shown;
    if (shown.text("status").equals("expired")) { // it has sent nothing, and never will
      if (shown.number("open") > 0) { // their keys could keep them out of a new set
        throw Errors.of(
            409,
            "set_expired",
            "Set "
                + name
                + " has expired without its seal. It can begin again when its open members have ended.");
      }
      client.api.delete(path, "set_not_found");
      own = client.api.call(creation);
    }
    if (own.flag("sealed")) {
      Log.warn("Set " + name + " is sealed already, so members that are sent again are skipped.");
      client.sealedSets.add(name);
    }
  }

  private Fields look() {
    return look(Request.get(path, "name"));
  }

  private Fields look(Request request) {
    Fields shown = client.api.call(request);
    if (own != null && !own.text("id").equals(shown.text("id"))) {
      throw Errors.of(
          404, "set_not_found", "Set " + name + " was deleted, and a newer set has its name.");
    }
    return shown;
  }

  /** The API knows a set only by its name, so this looks first. */
  private Fields change(String method, String suffix) {
    client.sealedSets.remove(name);
    if (own != null) {
      look();
    }
    return client.api.call(Request.write(method, path + suffix, null));
  }
}
