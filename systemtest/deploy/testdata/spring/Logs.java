// src/main/java/shop/Logs.java
package shop;

import com.github.fastqueue.JobMdc;
import org.springframework.context.annotation.*;

@Configuration
class Logs {
  @Bean JobMdc jobMdc() { return new JobMdc(); }
}
