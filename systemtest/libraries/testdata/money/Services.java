package shop;

import com.github.fastqueue.GiveUp;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** The bank, the carrier and the mail of the checkout, and its worker. */
@SpringBootApplication(proxyBeanMethods = false)
class Services {
  static final Services bank = new Services();
  static final Services carrier = bank;

  void charge(String order, String key) throws IOException {
    post("charge", order, key);
  }

  void refund(String key) throws IOException {
    post("refund", "-", key);
  }

  void ship(String order, String key) throws IOException {
    post("ship", order, key);
  }

  static void mail(String order) throws IOException {
    post("mail", order, "-");
  }

  private static void post(String action, String order, String key) throws IOException {
    var address = URI.create(String.join("/", System.getenv("SERVICES"), action, key, order));
    var request = (HttpURLConnection) address.toURL().openConnection();
    request.setRequestMethod("POST");
    switch (request.getResponseCode()) {
      case 200 -> {}
      case 409 -> throw new GiveUp("refused");
      default -> throw new IOException("no response");
    }
  }

  public static void main(String[] args) {
    SpringApplication.run(Services.class);
  }
}
