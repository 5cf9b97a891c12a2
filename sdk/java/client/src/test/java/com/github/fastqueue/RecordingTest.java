package com.github.fastqueue;

import static com.github.fastqueue.Support.assertFails;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.Support.Image;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(FastQueueExtension.class)
class RecordingTest {
  @Test
  void sendsAndSignalsReachNoNodeUntilTheEnd(FastQueue client) {
    var images = client.queue("images", Image.class).create();
    var mails = client.textQueue("missing");
    try (var recording = new Recording(client)) {
      JobHandle<Object> first = images.send(new Image("a", 1));
      images.sendMany(List.of(new Image("b", 2), new Image("c", 3)));
      mails.send("hello");
      first.signal("go", null);
      images.jobByKey("k").signal("approval", "ada");

      assertEquals(
          List.of(new Image("a", 1), new Image("b", 2), new Image("c", 3)),
          recording.sends(images));
      assertEquals(List.of("hello"), recording.sends(mails));
      assertEquals(
          List.of(
              new Recording.Signal(first.id(), "go", null),
              new Recording.Signal("k", "approval", "ada")),
          recording.signals(images));
      assertFails(FastQueueException.Invalid.class, first::status, "TestNode");
    }
    images.send(new Image("real", 1));
    assertEquals(1L, images.details().get("message_count"));
  }
}
