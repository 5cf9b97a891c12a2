package com.github.fastqueue.internal.util;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import java.net.ConnectException;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpResponse;
import java.security.cert.CertificateException;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ThreadLocalRandom;
import javax.net.ssl.SSLException;
import javax.net.ssl.SSLHandshakeException;

/**
 * Creates and classifies each {@link FastQueueException}, for responses, failed connections and
 * invalid arguments.
 */
public final class Errors {
  private static final double LONGEST_PROXY_PAUSE = 5; // a maintenance page can ask for hours
  private static final Map<String, String> ADVICE =
      Map.of(
          "unauthenticated",
              "Put a key from \"fastqueue auth api-key create\" into FASTQUEUE_API_KEY, or into your key file.",
          "token_expired",
              "Put a token that changes into the file of FASTQUEUE_API_KEY_FILE, and replace it in time.",
          "queue_not_found", "Create it with queue.create() or \"fastqueue queue create\".",
          "set_exists", "In a handler that can be retried, use ensureSet.",
          "certificate_required", "Set FASTQUEUE_CERT_FILE.");

  private Errors() {}

  public static FastQueueException invalid(String detail) {
    return ERRORS.create(ErrorKind.INVALID, "invalid", detail);
  }

  public static FastQueueException noResponse(String detail) {
    return ERRORS.create(ErrorKind.UNAVAILABLE, "no_response", detail);
  }

  /** Also sets the interrupt status of the thread again. */
  public static FastQueueException interrupted(InterruptedException cause) {
    Thread.currentThread().interrupt();
    var error = ERRORS.create(ErrorKind.OTHER, "interrupted", "The thread was interrupted.");
    error.initCause(cause);
    return error;
  }

  /** Reports whether the call may have had its effect. */
  public static boolean isInDoubt(FastQueueException error) {
    return error.outcome() == FastQueueException.Outcome.UNKNOWN;
  }

  /** Reports whether the same call can succeed in a moment, or at another node. */
  public static boolean isTemporary(FastQueueException error) {
    return error instanceof FastQueueException.Unavailable
        && (error.status() != 507 || error.code().equals("bad_gateway"));
  }

  public static RuntimeException unchecked(Throwable error) {
    if (error instanceof Error fatal) {
      throw fatal;
    }
    return error instanceof RuntimeException unchecked ? unchecked : new CompletionException(error);
  }

  public static FastQueueException of(int status, String code, String given) {
    // For these, an API key is not what is missing, or the node's text has the advice.
    boolean isExplained =
        (code.equals("unauthenticated") && given.contains("issuer"))
            || given.startsWith("The topic ")
            || given.startsWith("The limiter ");
    String detail =
        isExplained || !ADVICE.containsKey(code) ? given : given + " " + ADVICE.get(code);
    FastQueueException error =
        switch (code) {
          case "queue_full" -> ERRORS.create(ErrorKind.QUEUE_FULL, code, detail);
          case "upgrade_unfinished" -> ERRORS.upgrade(detail);
          case "https_required" -> ERRORS.create(ErrorKind.INVALID, code, detail);
          default ->
              switch (status) {
                case 400, 413 -> ERRORS.create(ErrorKind.INVALID, code, detail);
                case 401, 403 -> ERRORS.create(ErrorKind.AUTH, code, detail);
                case 404 -> ERRORS.create(ErrorKind.NOT_FOUND, code, detail);
                case 409 -> ERRORS.create(ErrorKind.CONFLICT, code, detail);
                default -> ERRORS.create(ErrorKind.UNAVAILABLE, code, detail);
              };
        };
    return ERRORS.withStatus(error, status);
  }

  /** Returns the error for the fields of an error of the API. */
  public static FastQueueException of(int status, Fields fields) {
    FastQueueException error = of(status, fields.text("code"), fields.text("detail"));
    ERRORS.setRequestId(error, fields.text("request_id"));
    ERRORS.setRetryAfter(error, (double) fields.number("retry_after"));
    return ERRORS.inDoubt(error, fields.text("outcome").equals("unknown"));
  }

  /** Returns the error of a request for one more caller, with the stack of that caller. */
  public static FastQueueException copy(FastQueueException error) {
    FastQueueException copy =
        switch (error) {
          case FastQueueException.Unavailable _ ->
              ERRORS.create(ErrorKind.UNAVAILABLE, error.code(), "");
          case FastQueueException.Invalid _ -> ERRORS.create(ErrorKind.INVALID, error.code(), "");
          case FastQueueException.Auth _ -> ERRORS.create(ErrorKind.AUTH, error.code(), "");
          default -> of(error.status(), error.code(), "");
        };
    ERRORS.setDetail(copy, ERRORS.detail(error));
    ERRORS.setRequestId(copy, error.requestId());
    ERRORS.setRetryAfter(copy, ERRORS.retryAfter(error));
    return ERRORS.inDoubt(ERRORS.withStatus(copy, error.status()), isInDoubt(error));
  }

  public static FastQueueException ofEntry(Fields failed) {
    int status =
        switch (failed.text("Code")) {
          case "queue_full" -> 429;
          case "forbidden" -> 403;
          case "set_not_found" -> 404;
          case "set_sealed", "set_expired", "limit_reached" -> 409;
          default -> 400;
        };
    return of(status, failed.text("Code"), failed.text("Message"));
  }

  /** Returns the error for an unwanted response, which can also come from a proxy. */
  public static FastQueueException ofResponse(String url, HttpResponse<?> response) {
    int status = response.statusCode();
    Fields fields = response.body() instanceof String body ? Fields.parse(body) : null;
    double pause =
        response
            .headers()
            .firstValue("Retry-After")
            .filter(text -> text.matches("\\d+"))
            .map(Double::parseDouble)
            .orElse(0.0);
    FastQueueException error;
    if (isOfApi(fields)) {
      error = of(status, fields);
      ERRORS.setRetryAfter(error, pause);
      return error;
    }
    if (status >= 500 || status == 408 || status == 429) {
      error =
          ERRORS.create(
              ErrorKind.UNAVAILABLE,
              "bad_gateway",
              "The proxy at " + url + " has no response from a node.");
    } else if (status == 431) {
      error = badResponse("The headers are too large for " + url + ". Check the API key or token.");
    } else if (status == 413) {
      error =
          badResponse("The request is too large for the proxy at " + url + ". Raise its limit.");
    } else {
      error = badResponse(url + " does not respond like FastQueue. Check FASTQUEUE_URL.");
    }
    ERRORS.setRetryAfter(error, Math.min(pause, LONGEST_PROXY_PAUSE));
    return ERRORS.inDoubt(ERRORS.withStatus(error, status), status < 300 || status >= 500);
  }

  /** Returns the error for a connection that has failed. */
  public static FastQueueException ofConnection(String url, Throwable cause, boolean maybeSent) {
    boolean wasSent = maybeSent;
    String why = cause.getClass().getSimpleName();
    for (Throwable one : Causes.chain(cause)) {
      why = one.getMessage() == null ? why : one.getMessage();
      if (one instanceof CertificateException) {
        return ERRORS.create(
            ErrorKind.INVALID,
            "certificate",
            "The certificate of "
                + url
                + " is not trusted: "
                + why
                + ". Set FASTQUEUE_CA_FILE to its authority, and use a name that it has.");
      }
      if (one instanceof SSLException && why.contains("plaintext connection")) {
        return badResponse(url + " does not use TLS. Use http:// in FASTQUEUE_URL.");
      }
      if (one instanceof SSLHandshakeException && why.contains("fatal alert")) {
        return ERRORS.create(
            ErrorKind.INVALID,
            "certificate",
            url + " has refused TLS: " + why + ". Check FASTQUEUE_CERT_FILE.");
      }
      wasSent &= !(one instanceof ConnectException || one instanceof HttpConnectTimeoutException);
    }
    return ERRORS.inDoubt(
        noResponse(
            "No response from "
                + url
                + ": "
                + why
                + ". Check that a node runs there, or set FASTQUEUE_URL."),
        wasSent);
  }

  public static FastQueueException badResponse(String detail) {
    return ERRORS.create(ErrorKind.INVALID, "bad_response", detail);
  }

  /**
   * Reports whether the content of a request can be the cause, as at a firewall, and no attempt has
   * had an effect. 408 and 429 only ask for patience.
   */
  public static boolean isRejection(FastQueueException error) {
    int status = error.status();
    return status >= 300 && status < 500 && status != 408 && status != 429 && !isInDoubt(error);
  }

  /** Reports whether another address could respond in another way. */
  public static boolean isOfAddress(FastQueueException error) {
    return (error.code().equals("bad_response") || error.code().equals("certificate"))
        && error.status() != 413
        && error.status() != 431;
  }

  /**
   * Returns the error for a client that has reached a node before, so that its address is right.
   */
  public static FastQueueException asOutage(String url, FastQueueException error) {
    if (!error.code().equals("bad_response") || !isOfAddress(error)) {
      return error;
    }
    var outage =
        ERRORS.create(
            ErrorKind.UNAVAILABLE,
            error.code(),
            "The response from " + url + " does not come from a node. Check the proxy there.");
    ERRORS.setRetryAfter(outage, ERRORS.retryAfter(error));
    return ERRORS.inDoubt(
        ERRORS.withStatus(outage, error.status()), error.status() == 0 || isInDoubt(error));
  }

  /** Adds the name of a missing queue, which nodes leave out. */
  public static FastQueueException nameQueue(FastQueueException error, String queue) {
    ERRORS.setDetail(
        error,
        ERRORS.detail(error).replace("Queue not found.", "Queue \"" + queue + "\" not found."));
    return error;
  }

  /** Returns the error of several addresses that says most. */
  public static FastQueueException clearest(List<FastQueueException> errors) {
    return Collections.max(
        errors,
        Comparator.comparing(Errors::isTemporary).thenComparingInt(FastQueueException::status));
  }

  /**
   * Returns the seconds until the next attempt. They vary, so that clients do not return together.
   */
  public static double pause(FastQueueException error, int failures) {
    double seconds =
        ERRORS.retryAfter(error) > 0
            ? ERRORS.retryAfter(error)
            : Math.min(0.05 * Math.pow(2, failures), 1);
    return seconds * ThreadLocalRandom.current().nextDouble(0.5, 1.5);
  }

  /** Reports whether a node has written the error, or a proxy that states the outcome like one. */
  private static boolean isOfApi(Fields fields) {
    return fields != null
        && fields.hasText("code")
        && (Set.of("not_applied", "unknown").contains(fields.text("outcome"))
            || (fields.optional("detail").isPresent()
                && fields.optional("request_id").isPresent()));
  }
}
