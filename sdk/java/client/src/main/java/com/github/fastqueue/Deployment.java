package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.http.RetryingCall;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Log;
import java.time.ZoneId;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Stream;

/**
 * The queues and schedules that an application declares. This class is for frameworks.
 *
 * <p>The queues whose jobs the application runs are the job types of its app. Their settings, and
 * all other queues, come from the calls of {@code create} since {@link FastQueue#recordCreates}.
 */
public final class Deployment {
  private final ApiClient api;
  private final String app;
  private final Set<String> jobTypes = new TreeSet<>();
  private final Map<String, Map<String, Object>> schedules = new TreeMap<>();

  /**
   * Begins without job types and schedules, and makes no request.
   *
   * @param name the name of the app. Only {@link #start} works with null
   */
  public Deployment(FastQueue client, String name) {
    api = client.api;
    app = name == null ? null : name + "/java";
  }

  /** Adds a queue whose jobs the application runs. */
  public void addJobType(JobQueue<?, ?> queue) {
    jobTypes.add(queue.name());
  }

  /** Adds a schedule with the arguments of {@link JobQueue#schedule}. */
  public <I> void addSchedule(
      JobQueue<I, ?> queue,
      String name,
      String cron,
      ZoneId zone,
      I data,
      Consumer<SendOptions> options) {
    OutgoingMessage message = queue.ref.outgoing(data, options);
    schedules.put(name, Schedules.declare(name, cron, zone, queue.name(), message));
  }

  /** Creates the missing queues of the job types, and creates or updates the schedules. */
  public void start() {
    var request = new LinkedHashMap<String, Object>();
    request.put("mode", "work");
    if (app != null) {
      request.put("app", app);
    }
    request.put("queues", jobTypes.stream().map(this::queue).toList());
    request.put("needs", jobTypes);
    request.put("schedules", schedules.values());
    request.put("skip_schedules", true); // the next request also updates them
    Planner.deploy(request, this::callAndRecordReady).forEach(Log::info);
    if (!schedules.isEmpty()) {
      Schedules.put(api, List.copyOf(schedules.values())).forEach(Log::info);
    }
  }

  private Fields callAndRecordReady(Request request) {
    Fields response = api.call(request);
    api.readyForWorker.addAll(response.texts("ready"));
    return response;
  }

  /**
   * Makes the cluster match the declarations, and returns a line for each change. It also does so
   * during a {@link DeployCheck}, with which a framework drops the writes of the application.
   */
  public List<String> sync(boolean prune) {
    Map<String, Object> request = manifest(permanentQueues().toList());
    request.put("mode", prune ? "prune" : "sync");
    request.put("app", app);
    return Planner.deploy(request, write -> new RetryingCall(api, write).run());
  }

  /**
   * Returns JSON for "fastqueue apply", without a request. It leaves out a queue that has neither a
   * handler nor settings here, because apply would reset the settings of that queue's owner.
   */
  public String export() {
    Stream<String> own =
        permanentQueues().filter(name -> jobTypes.contains(name) || !settings(name).isEmpty());
    return Json.write(manifest(own.toList()));
  }

  private Map<String, Object> manifest(List<String> queues) {
    var manifest = new LinkedHashMap<String, Object>();
    manifest.put("queues", queues.stream().map(this::queue).toList());
    var ofQueues = new ArrayList<>(schedules.values());
    ofQueues.removeIf(schedule -> !queues.contains(schedule.get("queue")));
    if (!ofQueues.isEmpty()) {
      manifest.put("schedules", ofQueues);
    }
    return manifest;
  }

  /** A temporary queue belongs to one process, so it is no part of the app. */
  private Stream<String> permanentQueues() {
    return Stream.of(jobTypes, api.declared.keySet())
        .flatMap(Collection::stream)
        .distinct()
        .sorted()
        .filter(name -> !QueueSetup.isTemporary(settings(name)));
  }

  private Map<String, Object> queue(String name) {
    var fields = new LinkedHashMap<String, Object>();
    fields.put("name", name);
    if (app != null && jobTypes.contains(name) && !QueueSetup.isTemporary(settings(name))) {
      fields.put("app", app);
    } else {
      fields.put("defaults", "job");
    }
    fields.putAll(settings(name));
    return fields;
  }

  private Map<String, Object> settings(String name) {
    return api.declared.getOrDefault(name, Map.of());
  }
}
