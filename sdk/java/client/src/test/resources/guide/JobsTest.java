import static org.junit.jupiter.api.Assertions.assertEquals;

import com.github.fastqueue.*;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

class JobsTest {
  @Test
  void withoutANode() {
    var posts = Jobs.CLIENT.queue("posts", String.class, String.class);
    var run = TestRun.of(posts, Publish::publish).children("thumbnail", List.of("small.png")).signal("approval", "me");
    assertEquals("small.png approved by me", run.run("a.png").result());
  }

  @Test
  void withdrawnOrderIsRefunded() {
    var run = TestRun.of(Checkout.ORDERS, Checkout::checkout).stopAt("approval", "withdrawn").run("lamp");
    assertEquals("refunds", run.followUps().get(0).queue());
  }

  @Test
  @ExtendWith(FastQueueExtension.class)
  void withANode(FastQueue client) {
    var queue = client.queue("resize", Jobs.Image.class, String.class).create();
    var job = queue.send(new Jobs.Image("a.png", 64), o -> o.keep(Duration.ofMinutes(1)));
    queue.work(Jobs::makeThumbnail, o -> o.untilEmpty());
    assertEquals("64-a.png", job.result(Duration.ofSeconds(30)));
  }
}
