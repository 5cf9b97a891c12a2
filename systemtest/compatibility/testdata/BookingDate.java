import com.github.fastqueue.TestNode;
import com.github.fastqueue.spring.FastQueueAutoConfiguration;
import com.github.fastqueue.spring.FastQueueListener;
import java.time.LocalDate;
import java.time.OffsetDateTime;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.boot.autoconfigure.jackson.JacksonAutoConfiguration;
import org.springframework.context.annotation.AnnotationConfigApplicationContext;

/** Prints the date that a listener sees for a time whose offset puts it into the next year. */
class BookingDate {
  private static final CompletableFuture<LocalDate> DATE = new CompletableFuture<>();

  public static void main(String[] args) throws Exception {
    try (var node = TestNode.start();
        var context = new AnnotationConfigApplicationContext()) {
      System.setProperty("fastqueue.url", node.url().toString());
      System.setProperty("fastqueue.api-key", node.apiKey());
      node.client().textQueue("bookings").create().send("{\"at\": \"2027-01-01T00:30:00+01:00\"}");
      context.setClassLoader(BookingDate.class.getClassLoader());
      context.register(Ledger.class);
      context.register(JacksonAutoConfiguration.class, FastQueueAutoConfiguration.class);
      context.refresh();
      System.out.println("booked on " + DATE.get(2, TimeUnit.MINUTES));
    }
  }

  record Booking(OffsetDateTime at) {}

  static class Ledger {
    @FastQueueListener(queue = "bookings")
    public void book(Booking booking) {
      DATE.complete(booking.at().toLocalDate());
    }
  }
}
