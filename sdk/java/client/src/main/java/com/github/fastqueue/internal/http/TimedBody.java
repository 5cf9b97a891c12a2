package com.github.fastqueue.internal.http;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.github.fastqueue.internal.util.Clock;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow.Subscription;
import java.util.concurrent.TimeUnit;

/** Reads a body until a deadline. The timeout of the JDK's requests ends with the headers. */
final class TimedBody implements HttpResponse.BodySubscriber<String> {
  private final HttpResponse.BodySubscriber<String> text =
      HttpResponse.BodySubscribers.ofString(UTF_8);
  private final CompletableFuture<String> body = new CompletableFuture<>();
  private final double deadline;

  TimedBody(double deadline) {
    this.deadline = deadline;
  }

  @Override
  public CompletionStage<String> getBody() {
    return body;
  }

  @Override
  @SuppressWarnings("FutureReturnValueIgnored") // the callback completes the body
  public void onSubscribe(Subscription subscription) {
    text.getBody()
        .toCompletableFuture()
        .orTimeout(Clock.nanos(deadline - Clock.now()), TimeUnit.NANOSECONDS)
        .whenComplete((read, error) -> {
          if (error == null) {
            body.complete(read);
          } else {
            body.completeExceptionally(new IOException("the response is incomplete", error));
            subscription.cancel();
          }
        });
    text.onSubscribe(subscription);
  }

  @Override
  public void onNext(List<ByteBuffer> part) {
    text.onNext(part);
  }

  @Override
  public void onError(Throwable error) {
    text.onError(error);
  }

  @Override
  public void onComplete() {
    text.onComplete();
  }
}
