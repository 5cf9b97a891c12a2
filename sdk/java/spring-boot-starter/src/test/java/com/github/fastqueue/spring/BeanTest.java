package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobQueue;
import java.util.List;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.boot.LazyInitializationBeanFactoryPostProcessor;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Scope;
import org.springframework.context.annotation.ScopedProxyMode;
import org.springframework.core.OverridingClassLoader;

/** Listeners work in all kinds of beans. */
class BeanTest extends Fixture {
  static class Doubler {
    @FastQueueListener(queue = "${q}", create = true)
    int twice(int n) {
      return 2 * n;
    }
  }

  static class LazyBeans {
    @Bean
    JobQueue<String, String> settings(FastQueue client) {
      return client.textQueue("lazy").create(s -> s.maxAttempts(7));
    }

    @Bean
    String unused() {
      throw new AssertionError("a lazy bean was created");
    }

    @Bean
    FactoryBean<?> unusedFactory() {
      throw new AssertionError("a lazy factory was created");
    }
  }

  @Test
  void lazyInitializationStartsListenersAndQueuesButNoOtherBean() {
    set("q=lazy");
    var context = prepare(Doubler.class, LazyBeans.class);
    context.addBeanFactoryPostProcessor(new LazyInitializationBeanFactoryPostProcessor());
    context.refresh();
    var lazy = NODE.client().textQueue("lazy");
    assertThat(lazy.send("2", o -> o.keep(PATIENCE)).result(PATIENCE)).isEqualTo("4");
    assertThat(lazy.details().get("max_attempts")).hasToString("7");
  }

  @Scope(scopeName = "prototype", proxyMode = ScopedProxyMode.TARGET_CLASS)
  static class Scoped {
    private int jobs;

    @FastQueueListener(queue = "${q}")
    int count() {
      return ++jobs;
    }
  }

  @Test
  void scopedProxyIsOneListener() {
    start(Scoped.class);
    assertThat(List.of(run("0"), run("0"))).containsExactly("1", "1");
  }

  static class ImageFunction implements Function<Image, Integer> {
    @Override
    @FastQueueListener(queue = "${q}")
    public Integer apply(Image image) {
      return image.width();
    }
  }

  static class BehindInterface {
    @Bean
    Function<Image, Integer> function() {
      return new ImageFunction();
    }
  }

  @Test
  void bridgeMethodBehindAnInterfaceIsOneListener() {
    start(BehindInterface.class);
    assertThat(run("{\"path\":\"a\",\"width\":3}")).isEqualTo("3");
  }

  static class Factory implements FactoryBean<Doubler> {
    @Override
    public Doubler getObject() {
      return new Doubler();
    }

    @Override
    public Class<?> getObjectType() {
      return Doubler.class;
    }
  }

  @Test
  void productOfAFactoryBean() {
    start(Factory.class);
    assertThat(run("2")).isEqualTo("4");
  }

  @Test
  void childContextDoesNotRepeatOrStopTheListenersOfItsParent() {
    var child = prepare();
    child.setParent(start(Doubler.class));
    child.refresh();
    assertThat(child.getBean(Listeners.class).isRunning()).isFalse();
    child.close();
    assertThat(run("2")).isEqualTo("4");
  }

  /** DevTools loads the application's classes anew for each restart, and keeps the libraries. */
  @Test
  void restartWithAnotherClassLoader() throws Exception {
    for (int restart = 0; restart < 2; restart++) {
      var loader =
          new OverridingClassLoader(getClass().getClassLoader()) {
            @Override
            protected boolean isEligibleForOverriding(String className) {
              return className.startsWith(Reloaded.class.getName());
            }
          };
      var context = prepare(loader.loadClass(Reloaded.class.getName()));
      context.setClassLoader(loader);
      context.refresh();
      assertThat(run("{\"text\":\"a\"}")).isEqualTo("true");
      context.close();
    }
  }
}
