// src/main/java/shop/Invoices.java
package shop;

import com.github.fastqueue.spring.FastQueueListener;
import org.springframework.stereotype.Component;

@Component
class Invoices {
  @FastQueueListener(queue = "shop.invoice", concurrency = "10")
  String invoice(String orderId) {
    return "invoice-" + orderId;
  }
}
