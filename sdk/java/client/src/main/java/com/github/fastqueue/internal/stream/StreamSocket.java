package com.github.fastqueue.internal.stream;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.FastQueueException;
import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import com.github.fastqueue.internal.http.ClientSettings;
import com.github.fastqueue.internal.util.Causes;
import com.github.fastqueue.internal.util.Clock;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.net.http.WebSocketHandshakeException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;

/** One WebSocket. The JDK calls it in its own threads, but never twice at a time. */
final class StreamSocket implements WebSocket.Listener {
  private static final int SLOW_HANDSHAKE_SECONDS = 2;

  final String url;
  final String authorization;

  /** Completes with the first frame, or with a FastQueueException. */
  final CompletableFuture<Fields> opened = new CompletableFuture<>();

  /** Its outcome says what has become of the operations without a result. */
  final CompletableFuture<FastQueueException> ended = new CompletableFuture<>();

  /** Set by each part of a frame. */
  final AtomicBoolean isArriving = new AtomicBoolean();

  /**
   * Takes the parser of each frame, which returns null if the frame is malformed. Before a link
   * sets it, the node has nothing to say but the time.
   */
  volatile Consumer<Supplier<Fields>> frames = parser -> {};

  private StringBuilder parts = new StringBuilder();
  private ByteArrayOutputStream binaryParts = new ByteArrayOutputStream();
  private volatile WebSocket socket;

  StreamSocket(String url, String authorization) {
    this.url = url;
    this.authorization = authorization;
  }

  @SuppressWarnings("FutureReturnValueIgnored") // the callbacks complete the two fields
  void open(ClientSettings settings, String session) {
    long timeout = Clock.nanos(settings.timeout);
    CompletableFuture<WebSocket> handshake = handshake(settings, session);
    handshake
        .copy()
        .orTimeout(SLOW_HANDSHAKE_SECONDS, TimeUnit.SECONDS)
        .whenComplete((_, error) -> {
          if (!handshake.isDone()) {
            settings.transport.probe(url);
          }
        });
    opened
        .copy()
        .orTimeout(timeout, TimeUnit.NANOSECONDS)
        .whenComplete((_, error) -> {
          if (error instanceof TimeoutException && !opened.isDone()) {
            end(Errors.ofConnection(url, new IOException("the node is silent"), false));
          }
        });
  }

  private CompletableFuture<WebSocket> handshake(ClientSettings settings, String session) {
    HttpClient http = settings.transport.client();
    var address =
        URI.create("ws" + url.substring("http".length()) + "/v1/stream?session=" + session);
    CompletableFuture<WebSocket> result;
    try {
      result =
          http.newWebSocketBuilder()
              .subprotocols("fastqueue.v1")
              .header("Authorization", authorization)
              .header("FastQueue-Features", "tries, rollbacks, level, raw-bodies")
              .connectTimeout(Duration.ofNanos(Clock.nanos(settings.timeout)))
              .buildAsync(address, this);
    } catch (RejectedExecutionException e) {
      result = CompletableFuture.failedFuture(e);
    }
    return result.whenComplete((_, error) -> {
      if (error != null) {
        settings.transport.discardIfDead(http, error);
        end(refusal(error));
      }
    });
  }

  /** The JDK allows one send at a time. */
  CompletableFuture<WebSocket> send(String frame) {
    return socket.sendText(frame, true);
  }

  void abort() {
    end(Errors.ofConnection(url, new IOException("the stream has ended"), true));
  }

  @Override
  public void onOpen(WebSocket webSocket) {
    socket = webSocket;
    if (ended.isDone()) {
      webSocket.abort();
    } else {
      webSocket.request(Long.MAX_VALUE); // the credit of the worker limits what comes
    }
  }

  @Override
  public CompletionStage<?> onText(WebSocket webSocket, CharSequence part, boolean isLast) {
    isArriving.set(!isLast);
    if (!isLast) {
      parts.append(part.toString());
      return null;
    }
    String frame = part.toString();
    if (!parts.isEmpty()) {
      frame = parts.append(frame).toString();
      parts = new StringBuilder(); // a large buffer would stay
    }
    String text = frame;
    receive(() -> Fields.parse(text));
    return null;
  }

  @Override
  public CompletionStage<?> onBinary(WebSocket webSocket, ByteBuffer part, boolean isLast) {
    isArriving.set(!isLast);
    byte[] bytes = new byte[part.remaining()];
    part.get(bytes);
    binaryParts.writeBytes(bytes);
    if (isLast) {
      byte[] frame = binaryParts.toByteArray();
      binaryParts = new ByteArrayOutputStream(); // A large buffer would otherwise stay.
      receive(() -> RawFrame.parse(frame));
    }
    return null;
  }

  private void receive(Supplier<Fields> parser) {
    if (opened.isDone()) {
      frames.accept(parser);
    } else {
      Fields first = parser.get();
      if (first == null) {
        end(Errors.badResponse(url + " does not respond like FastQueue. Check FASTQUEUE_URL."));
      } else {
        opened.complete(first);
      }
    }
  }

  @Override
  public CompletionStage<?> onClose(WebSocket webSocket, int code, String reason) {
    if (code > 4000) {
      String[] words = reason.split(": ", 2);
      end(Errors.of(code - 4000, words[0], words[words.length - 1]));
    } else {
      abort();
    }
    return null;
  }

  @Override
  public void onError(WebSocket webSocket, Throwable error) {
    end(Errors.ofConnection(url, error, true));
  }

  private void end(FastQueueException error) {
    ended.complete(error);
    opened.completeExceptionally(error);
    if (socket != null) {
      socket.abort();
    }
  }

  private FastQueueException refusal(Throwable cause) {
    for (Throwable one : Causes.chain(cause)) {
      if (one instanceof WebSocketHandshakeException handshake) {
        FastQueueException error =
            ERRORS.inDoubt(Errors.ofResponse(url, handshake.getResponse()), false);
        if (error.status() == 426) {
          return ERRORS.withStatus(
              ERRORS.create(
                  ErrorKind.INVALID,
                  error.code(),
                  "Workers need WebSockets. Let the proxy at " + url + " pass the header Upgrade."),
              426);
        }
        return error;
      }
    }
    return Errors.ofConnection(url, cause, false);
  }
}
