package com.github.fastqueue;

import static com.github.fastqueue.Support.PATIENCE;
import static com.github.fastqueue.Support.drain;
import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.Support.Image;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(FastQueueExtension.class)
class WorkerTest {
  @Test
  void resultReachesTheProducer(FastQueue client) {
    var resize = client.queue("resize", Image.class, Image.class).create();
    var job = resize.send(new Image("ä.png", 100), Support::keep);
    drain(resize, (image, running) -> new Image(image.name(), image.width() / 2));
    assertEquals(new Image("ä.png", 50), job.result(PATIENCE));
  }
}
