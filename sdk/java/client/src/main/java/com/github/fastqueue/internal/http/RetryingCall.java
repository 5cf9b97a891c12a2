package com.github.fastqueue.internal.http;

import static com.github.fastqueue.internal.Access.ERRORS;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import com.github.fastqueue.internal.util.Json;
import com.github.fastqueue.internal.util.Log;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/**
 * One HTTP request with all its attempts at all nodes, by the rules of sdk/producers.md. One thread
 * runs it at a time.
 */
public final class RetryingCall {
  private static final double LONGEST_DOUBT = 90; // an idempotency key lasts at least two minutes

  final Request request;

  /** Whether an attempt without a response may have had an effect. */
  public boolean isInDoubt;

  /** Several sends share the request, so it ends if a proxy rejects it and they can go alone. */
  boolean isShared;

  /** Deduplication keys make a repeat of its messages harmless. */
  boolean hasKeys;

  /** The batch with only its first message. */
  Supplier<Object> firstAlone;

  private final ApiClient api;
  private final ClientSettings settings;
  private final String key;
  private final byte[] body;
  private String authorization = "";
  private boolean wasRejected;
  private boolean hasRepeated;
  private double giveUp = Clock.NEVER;
  private double forgotten = Clock.NEVER;
  private double hiddenSince = Clock.NEVER;

  public RetryingCall(ApiClient api, Request request) {
    this.api = api;
    this.settings = api.settings;
    this.request = request;
    boolean needsKey = request.effect() == Request.Effect.KEYED && request.key() == null;
    this.key = needsKey ? UUID.randomUUID().toString() : request.key();
    this.body = request.body() == null ? new byte[0] : Json.write(request.body()).getBytes(UTF_8);
  }

  /** A proxy has rejected both batch and probe, so the first message asks in their place. */
  boolean isHidden() {
    return hiddenSince < Clock.NEVER;
  }

  public Fields run() {
    if (Clock.now() > forgotten) { // another thread has begun this call
      throw ERRORS.inDoubt(Errors.noResponse("No node has confirmed the request in time."), true);
    }
    try {
      for (int round = 0; ; round++) {
        var errors = new ArrayList<FastQueueException>();
        Fields response = tryEachNode(errors);
        if (response != null) {
          return response;
        }
        FastQueueException error = ERRORS.inDoubt(Errors.clearest(errors), isInDoubt || isHidden());
        if (round == 0) {
          giveUp =
              Math.min(giveUp, Math.min(request.deadline(), Clock.now() + settings.retryTimeout));
        }
        double left = giveUp - Clock.now();
        if (!Errors.isTemporary(error) || left <= 0 || !request.isRetried()) {
          throw error;
        }
        Log.debug(
            request.method() + " " + request.path() + " will be retried: " + error.getMessage());
        Clock.sleep(Math.min(Errors.pause(error, round), left));
        if (Clock.now() > forgotten) { // the process may have been frozen
          throw error;
        }
      }
    } catch (InterruptedException e) {
      throw ERRORS.inDoubt(Errors.interrupted(e), isInDoubt || isHidden());
    }
  }

  private Fields tryEachNode(List<FastQueueException> errors) throws InterruptedException {
    var untried = new ArrayList<>(IntStream.range(0, settings.addresses.size()).boxed().toList());
    Collections.rotate(untried, -api.node.get());
    while (!untried.isEmpty()) {
      int node = chooseNode(untried);
      authorization = nextAuthorization();
      double began = Clock.now();
      try {
        return attempt(node, isHidden() ? Json.write(firstAlone.get()).getBytes(UTF_8) : body);
      } catch (FastQueueException failure) {
        FastQueueException error = judge(settings.addresses.get(node), failure, began);
        if (isHidden() && error.code().equals("idempotency_key_reused")) {
          if (hasKeys && !isInDoubt) {
            throw error;
          }
          doubt(hiddenSince);
          forgotten = Math.min(forgotten, hiddenSince + LONGEST_DOUBT);
          hiddenSince = Clock.NEVER; // the batch is stored, and a repeat gets its results
          return run();
        }
        if (error.status() == 401 && !wasRejected && Clock.now() < forgotten) {
          wasRejected = true;
          if (!nextAuthorization().equals(authorization)) {
            continue; // its file has just changed
          }
        }
        if (!Errors.isTemporary(error) && !Errors.isOfAddress(error)) {
          throw ERRORS.inDoubt(error, isInDoubt || (isHidden() && !isKeyFree(error)));
        }
        if (isShared && Errors.isOfAddress(failure) && Errors.isRejection(error)) {
          if (!hasRepeated) {
            hasRepeated = true;
            continue;
          }
          if (canGoAlone(node, began)) {
            throw failure; // unlike an outage, this error is final
          }
          if (!isInDoubt && !isHidden()) {
            hiddenSince = began;
            continue;
          }
        }
        errors.add(error);
        api.leaveNode(node);
        untried.removeFirst();
        // The other nodes would pass it to the same busy leader.
        boolean isBusy =
            ERRORS.retryAfter(error) > 0
                && !error.requestId().isEmpty()
                && !error.code().equals("no_leader");
        if (isBusy || Clock.now() > request.deadline() || (isInDoubt && Clock.now() > giveUp)) {
          break;
        }
      }
    }
    return null;
  }

  /** Moves the node for the next attempt to the front. Slower ones get their turn last. */
  private int chooseNode(List<Integer> untried) throws InterruptedException {
    int first = untried.getFirst();
    try {
      Collections.rotate(untried, -api.race.winner(untried));
    } catch (InterruptedException e) { // the caller has given up, maybe on a dead machine
      api.leaveNode(first);
      throw e;
    }
    api.node.compareAndSet(first, untried.getFirst());
    return untried.getFirst();
  }

  /** Returns an error with the outcome of all attempts so far. */
  private FastQueueException judge(String url, FastQueueException failure, double began) {
    FastQueueException error = failure;
    if (!error.requestId().isEmpty()) {
      api.heard = Clock.now();
    } else if (api.heard > Clock.LONG_AGO) {
      error = Errors.asOutage(url, error);
    }
    if (request.path().matches("/v1/queues?/.*")) {
      Errors.nameQueue(error, request.path().split("/", -1)[3]);
    }
    if (Errors.isInDoubt(error)) {
      doubt(began);
    }
    ERRORS.inDoubt(error, isInDoubt);
    if (isInDoubt && request.effect() == Request.Effect.ONCE) {
      throw error;
    }
    return error;
  }

  /** Records that an attempt may have had an effect. */
  private void doubt(double began) {
    if (request.effect() != Request.Effect.NONE && !isInDoubt) {
      isInDoubt = true;
      forgotten = began + LONGEST_DOUBT;
      giveUp = Math.min(giveUp, forgotten);
    }
  }

  /**
   * Asks whether a proxy's rejection has replaced the response to a stored batch. It uses the
   * batch's idempotency key for a message to a missing set, which no node stores.
   */
  private boolean canGoAlone(int node, double began) throws InterruptedException {
    var entries = List.of(Map.of("Id", "0", "MessageBody", key, "Set", key));
    String probe = Json.write(Map.of("Action", "SendMessageBatch", "Entries", entries));
    try {
      attempt(node, probe.getBytes(UTF_8));
      return true;
    } catch (FastQueueException e) {
      if (e.status() == 409 && !hasKeys && !isKeyFree(e)) {
        doubt(began);
        return false;
      }
      return e.status() == 409 || isKeyFree(e);
    }
  }

  /** Reports whether a node has rejected a send for good, but not for its idempotency key. */
  private static boolean isKeyFree(FastQueueException e) {
    boolean isFinal =
        List.of(400, 403, 404).contains(e.status()) || e.code().equals("upgrade_unfinished");
    return isFinal && !e.requestId().isEmpty();
  }

  private Fields attempt(int node, byte[] body) throws InterruptedException {
    String url = settings.addresses.get(node);
    double began = Clock.now();
    double seconds =
        Math.min(
            settings.timeout + request.waitTime(), Math.max(request.deadline() - began, 0) + 1);
    HttpRequest.Builder builder =
        HttpRequest.newBuilder(URI.create(url + request.path()))
            .method(request.method(), HttpRequest.BodyPublishers.ofByteArray(body))
            .header("Content-Type", "application/json")
            .header("Authorization", authorization);
    if (key != null) {
      builder.header("Idempotency-Key", key);
    }
    HttpResponse<String> response;
    try {
      response = settings.transport.send(builder, seconds);
    } catch (IOException e) {
      api.hearsNode = false;
      api.race.note(node, false);
      throw Errors.ofConnection(url, e, true);
    } catch (InterruptedException e) { // the caller has given up, maybe on a frozen node
      api.leaveNode(node);
      doubt(began);
      throw e;
    }
    api.race.note(node, true);
    api.hearsNode = response.headers().firstValue("X-Request-Id").isPresent();
    int status = response.statusCode();
    Fields fields = status / 100 == 2 ? Fields.parse(status == 204 ? "{}" : response.body()) : null;
    if (fields == null
        || (request.expect() != null && !fields.names().contains(request.expect()))) {
      throw Errors.ofResponse(url, response);
    }
    api.heard = Clock.now();
    return fields;
  }

  /** A send that is in doubt keeps its caller, to whom its idempotency key belongs. */
  private String nextAuthorization() {
    try {
      String current = settings.credential.authorization();
      return isInDoubt && key != null && !Credential.isSameCaller(authorization, current)
          ? authorization
          : current;
    } catch (FastQueueException e) {
      if (authorization.isEmpty()) {
        throw e;
      }
      return authorization; // the error would hide the outcome of earlier attempts
    }
  }
}
