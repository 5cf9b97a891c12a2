import com.github.fastqueue.*;
import com.github.fastqueue.spring.*;
import java.nio.file.*;
import java.time.*;
import java.util.*;
import org.springframework.boot.*;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.stereotype.Component;

/**
 * Runs each class in its arguments as an application, until a file with the name of that class
 * exists. The test appends the classes to this file.
 */
@EnableAutoConfiguration
class Snippets {
  public static void main(String[] names) throws Exception {
    for (String name : names) {
      System.out.println("begin " + name);
      var application = new SpringApplication(Snippets.class, Class.forName(name));
      application.setBannerMode(Banner.Mode.OFF);
      try (var context = application.run()) {
        while (!Files.exists(Path.of(name))) {
          Thread.sleep(20);
        }
      }
      System.out.println("end " + name);
    }
  }
}
