package com.github.fastqueue;

import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.http.SendRequest;
import com.github.fastqueue.internal.util.Errors;
import com.github.fastqueue.internal.util.Fields;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;

/** Sends the messages of one call, and turns their results into handles and errors. */
final class Sender<O> {
  private static final int MAX_BATCH = 1000;

  private final JobQueue<?, O> queue;
  private final FastQueue client;
  private final Map<Integer, JobHandle<O>> stored = new TreeMap<>();
  private final Map<Integer, FastQueueException> failed = new TreeMap<>();

  Sender(JobQueue<?, O> queue) {
    this.queue = queue;
    this.client = queue.client;
  }

  JobHandle<O> one(OutgoingMessage message) {
    client.checkNoTransaction();
    return client.settings.tracing.send(
        queue.name(),
        List.of(message),
        () -> {
          record(0, message, client.combiner.send(queue.ref.path(), message));
          if (!failed.isEmpty()) {
            throw failed.get(0);
          }
          return stored.get(0);
        });
  }

  List<JobHandle<O>> many(List<OutgoingMessage> messages) {
    client.checkNoTransaction();
    return client.settings.tracing.send(
        queue.name(),
        messages,
        () -> {
          for (int start = 0; start < messages.size() && failed.isEmpty(); start = stored.size()) {
            sendNext(messages, start);
          }
          if (failed.isEmpty()) {
            return List.copyOf(stored.values());
          }
          FastQueueException first = failed.values().iterator().next();
          var notSent =
              new FastQueueException(
                  "not_sent", "Not sent, because an earlier message has failed.");
          IntStream.range(stored.size() + failed.size(), messages.size())
              .forEach(i -> failed.put(i, notSent));
          throw new FastQueueException.Batch(first, new TreeMap<>(stored), failed);
        });
  }

  private void sendNext(List<OutgoingMessage> messages, int start) {
    int end = start + 1;
    for (long bytes = messages.get(start).size();
        end < messages.size() && end - start < MAX_BATCH;
        end++) {
      bytes += messages.get(end).size();
      if (bytes > OutgoingMessage.MAX_BYTES) {
        break;
      }
    }
    try {
      send(messages.subList(start, end), start);
    } catch (FastQueueException e) {
      if (start == 0 && (end == messages.size() || !Errors.isInDoubt(e))) {
        throw e;
      }
      IntStream.range(start, end).forEach(i -> failed.put(i, e));
    }
  }

  private void send(List<OutgoingMessage> batch, int start) {
    List<SendRequest.Result> results = new SendRequest(client.api, queue.ref.path(), batch).run();
    // For compatibility, sendMany reports doubt only for a batch that has stored nothing.
    boolean hasSuccess = results.stream().anyMatch(SendRequest.Result::isSuccess);
    for (int i = 0; i < batch.size(); i++) {
      record(start + i, batch.get(i), hasSuccess ? results.get(i).withoutDoubt() : results.get(i));
    }
  }

  private void record(int position, OutgoingMessage message, SendRequest.Result result) {
    Fields one = result.fields();
    if (result.isSuccess()) {
      stored.put(position, handle(message, one.text("MessageId"), one.has("Duplicate")));
    } else if (one.text("Code").equals("set_sealed")
        && message.option("Set") instanceof String set
        && client.sealedSets.contains(set)) {
      stored.put(position, handle(message, null, true)); // an earlier attempt has sent it
    } else {
      failed.put(position, Errors.ofEntry(one).inDoubt(result.isInDoubt()));
    }
  }

  private JobHandle<O> handle(OutgoingMessage message, String id, boolean isDuplicate) {
    return new JobHandle<>(
        queue,
        id,
        isDuplicate,
        (String) message.option("MessageDeduplicationId"),
        (String) message.option("MessageGroupId"),
        false);
  }
}
