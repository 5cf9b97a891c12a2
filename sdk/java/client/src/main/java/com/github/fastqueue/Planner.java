package com.github.fastqueue;

import com.github.fastqueue.internal.http.ApiClient;
import com.github.fastqueue.internal.http.Request;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Log;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/** Asks the node to compare declared queues and schedules with those of the cluster. */
final class Planner {
  private Planner() {}

  /** Logs the node's notes, and returns the changes that it has made. */
  static List<String> deploy(ApiClient api, Map<String, Object> body) {
    return deploy(body, api::call);
  }

  static List<String> deploy(Map<String, Object> body, Function<Request, Fields> caller) {
    Fields response =
        caller.apply(
            new Request("POST", "/v1/deployments", body, Request.Effect.REPEATABLE, "changes"));
    response.texts("notes").forEach(Log::warn);
    return response.texts("changes");
  }
}
