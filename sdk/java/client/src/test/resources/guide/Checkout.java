import com.github.fastqueue.*;
import java.time.Duration;

class Checkout {
  record Payment(String order, String key) {}

  static final JobQueue<String, String> ORDERS = Jobs.CLIENT.queue("orders", String.class, String.class);
  static final JobQueue<Payment, String> REFUNDS = Jobs.CLIENT.queue("refunds", Payment.class, String.class);

  static String checkout(String order, Job job) {
    var payment = new Payment(order, job.turnId());
    job.step("charge", () -> System.out.println("charge " + order), o -> o.onRollback(REFUNDS, payment));
    job.waitFor("approval", String.class, Duration.ofDays(3));
    job.step("ship", () -> System.out.println("ship " + order), o -> o.commit());
    return "shipped";
  }

  static String refund(Payment payment, Job job) {
    System.out.println("refund " + payment.order());
    return "refunded";
  }

  public static void main(String[] args) {
    REFUNDS.create();
    var order = ORDERS.create().send("lamp");
    ORDERS.work(Checkout::checkout, o -> o.untilEmpty());
    order.stop("the customer has withdrawn");
    REFUNDS.work(Checkout::refund, o -> o.untilEmpty());
  }
}
