package com.github.fastqueue.internal.http;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/**
 * One HTTP request that sends messages. It always has the form of a batch, also for a single
 * message.
 */
public final class SendRequest {
  /**
   * What a node has done with one message.
   *
   * @param isInDoubt an earlier attempt can still store the message that has failed
   */
  public record Result(Fields fields, boolean isSuccess, boolean isInDoubt) {
    public Result withoutDoubt() {
      return new Result(fields, isSuccess, false);
    }
  }

  private final ApiClient api;
  private final RetryingCall call;
  private final int size;

  public SendRequest(ApiClient api, String path, List<OutgoingMessage> messages) {
    this(api, path, messages, null);
  }

  /** A null key means a random one. */
  SendRequest(ApiClient api, String path, List<OutgoingMessage> messages, String idempotencyKey) {
    var entries = new ArrayList<Map<String, Object>>();
    for (OutgoingMessage message : messages) {
      Map<String, Object> entry = message.fields();
      entry.put("Id", String.valueOf(entries.size()));
      entries.add(entry);
    }
    var body = Map.of("Action", "SendMessageBatch", "Entries", entries);
    this.api = api;
    var request = new Request("POST", path, body, Request.Effect.KEYED, "Successful");
    this.call = new RetryingCall(api, request.withKey(idempotencyKey));
    call.hasKeys = messages.stream().allMatch(OutgoingMessage::isDeduplicated);
    call.firstAlone = () -> Map.of("Action", "SendMessageBatch", "Entries", entries.subList(0, 1));
    this.size = messages.size();
  }

  /** Marks a request whose messages belong to several sends. */
  void share() {
    call.isShared = true;
  }

  /**
   * Returns the results in the order of the messages. After an interrupt, another thread can call
   * it again, and continues with the same idempotency key. In a shared request, the result is null
   * for a message that must go alone.
   */
  public List<Result> run() {
    Fields response;
    try {
      response = api.call(call);
    } catch (FastQueueException e) {
      throw ERRORS.inDoubt(e, Errors.isInDoubt(e) || call.isInDoubt);
    }
    List<Fields> successes = response.list("Successful");
    List<Fields> failures = response.list("Failed");
    if (successes.size() + failures.size() != (call.isHidden() ? 1 : size)) {
      throw ERRORS.inDoubt(
          Errors.badResponse("The server does not respond like FastQueue. Check FASTQUEUE_URL."),
          true);
    }
    // A node can split a batch to a topic, so an earlier attempt can still store the messages
    // after the last successful one.
    int lastSuccess = successes.stream().mapToInt(one -> one.count("Id")).max().orElse(-1);
    var results = new Result[size];
    successes.forEach(one -> results[one.count("Id")] = new Result(one, true, false));
    for (Fields one : failures) {
      int position = one.count("Id");
      results[position] = new Result(one, false, call.isInDoubt && position > lastSuccess);
    }
    return Arrays.asList(results);
  }
}
