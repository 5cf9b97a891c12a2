package com.github.fastqueue.internal.http;

import com.github.fastqueue.DeployCheck;
import com.github.fastqueue.Recording;
import com.github.fastqueue.internal.util.Fields;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** Responds to the writes that no node gets, in a {@link Recording} or a {@link DeployCheck}. */
public final class FakeResponses {
  private FakeResponses() {}

  /** Returns what a node might respond to a write. An earlier run has created the job's sets. */
  static Fields inDeployCheck(ApiClient api, Request write) {
    if (!write.path().startsWith("/v1/sets")) {
      return success(write);
    }
    String path =
        write.body() instanceof Map<?, ?> set
            ? write.path() + "/" + set.get("name")
            : write.path().replaceFirst("/seal$", "");
    return api.call(Request.get(path, "name"));
  }

  /** Returns a response to a write that no node has got. */
  public static Fields success(Request write) {
    List<Map<String, String>> sent =
        write.bodyFields().list("Entries").stream()
            .map(entry -> Map.of("Id", entry.text("Id"), "MessageId", UUID.randomUUID().toString()))
            .toList();
    return Fields.of(Map.of("Successful", sent));
  }
}
