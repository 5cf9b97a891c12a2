package com.github.fastqueue.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import com.github.fastqueue.Codec;
import com.github.fastqueue.Deployment;
import com.github.fastqueue.FastQueue;
import com.github.fastqueue.JobQueue;
import com.github.fastqueue.Middleware;
import com.github.fastqueue.TestNode;
import com.github.fastqueue.Tracer;
import com.github.fastqueue.WorkOptions;
import io.micrometer.observation.ObservationRegistry;
import io.micrometer.tracing.propagation.Propagator;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ThreadFactory;
import java.util.function.Consumer;
import javax.sql.DataSource;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.beans.factory.config.DestructionAwareBeanPostProcessor;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnExpression;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.autoconfigure.condition.ConditionalOnSingleCandidate;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.boot.ssl.SslBundles;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.util.StringUtils;
import org.springframework.util.function.SingletonSupplier;
import tools.jackson.databind.json.JsonMapper;

/**
 * Creates the client, the outbox and the health indicator, and runs the listeners. Your own bean of
 * the type {@link FastQueue}, {@link Codec}, {@link Tracer} or {@link FastQueueOutbox} replaces the
 * one from here, and beans of the type {@link Middleware} wrap all listeners.
 */
@AutoConfiguration(
    afterName = {
      "org.springframework.boot.autoconfigure.jackson.JacksonAutoConfiguration",
      "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration",
      "org.springframework.boot.jackson.autoconfigure.JacksonAutoConfiguration",
      "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration"
    })
@EnableConfigurationProperties(FastQueueProperties.class)
public final class FastQueueAutoConfiguration {
  private static final String LISTENERS = "fastQueueListeners";
  private static final String HEALTH_IS_ON =
      "${management.health.fastqueue.enabled:${management.health.defaults.enabled:true}}";

  FastQueueAutoConfiguration() {}

  @Bean
  ClusterSetup fastQueueClusterSetup(ConfigurableApplicationContext context) {
    return new ClusterSetup(context::isRunning);
  }

  @Bean
  @ConditionalOnMissingBean
  FastQueue fastQueue(
      FastQueueProperties properties,
      ClusterSetup setup,
      Codec codec,
      Tracer tracer,
      ObjectProvider<SslBundles> bundles,
      ObjectProvider<TestNode> testNodes) {
    TestNode node = testNodes.getIfAvailable();
    return FastQueue.create(o -> {
      o.codec(codec).tracer(tracer).aroundCreate(setup::run);
      o.timeout(properties.timeout()).retryTimeout(properties.retryTimeout());
      if (node != null) {
        o.url(node.url()).apiKey(node.apiKey());
        return;
      }
      o.apiKey(properties.apiKey());
      if (properties.url() != null) {
        o.url(String.join(",", properties.url()));
      }
      if (StringUtils.hasText(properties.apiKeyFile())) {
        o.apiKeyFile(Path.of(properties.apiKeyFile()));
      }
      if (StringUtils.hasText(properties.ssl().bundle())) {
        o.sslContext(bundles.getObject().getBundle(properties.ssl().bundle()).createSslContext());
      }
    });
  }

  /** Spring reads the nested classes first, so this is for an application without a mapper. */
  @Bean
  @ConditionalOnMissingBean
  Codec fastQueueStandardCodec() {
    return Codec.standard();
  }

  @Bean
  @ConditionalOnMissingBean
  Tracer fastQueueTracer(
      ObjectProvider<ObservationRegistry> registry, ObjectProvider<CurrentTrace> trace) {
    // A registry can depend on the client, such as through a gauge, so the first use fetches it.
    return new ObservationTracer(
        SingletonSupplier.of(() -> registry.getIfAvailable(() -> ObservationRegistry.NOOP)),
        trace.getIfAvailable(() -> carrier -> {}));
  }

  @Bean(LISTENERS)
  @ConditionalOnProperty(name = "fastqueue.listeners.enabled", matchIfMissing = true)
  Listeners fastQueueListeners(
      FastQueue client,
      Codec codec,
      FastQueueProperties properties,
      ClusterSetup setup,
      Environment environment,
      ConfigurableApplicationContext context) {
    ConfigurableListableBeanFactory beans = context.getBeanFactory();
    client.join(new SpringFramework(beans)); // a very early bean misses the post-processors
    ThreadFactory threads = threads(environment, beans.getBeanClassLoader());
    return new Listeners(
        new LifecycleOrder(context, LISTENERS),
        setup,
        () -> {
          if (!properties.listeners().enabled()) {
            return List.of(); // the condition knows only "false", and not "off" or "0"
          }
          // Such a bean can create a queue with its settings, so it must not stay lazy.
          List<JobQueue<?, ?>> queues = new ArrayList<>();
          beans.getBeansOfType(JobQueue.class, false, false).values().forEach(queues::add);
          List<Middleware> middleware =
              beans.getBeanProvider(Middleware.class).orderedStream().toList();
          Consumer<WorkOptions> options =
              o -> {
                o.threadFactory(threads).drainTime(properties.listeners().drainTime());
                o.visibilityTimeout(properties.listeners().visibilityTimeout());
              };
          return ListenerSearch.find(
              beans, new Listener.Shared(client, codec, beans, queues, middleware, options));
        },
        () -> new Deployment(client, properties.appNameOrDefault(environment)));
  }

  /** It has no condition, because Spring AOT would evaluate that during the build. */
  @Bean
  static DeployCommands fastQueueDeployCommands(Environment environment) {
    return new DeployCommands(environment);
  }

  /** Connects each client to the application, also one that the application has created. */
  @Bean
  static DestructionAwareBeanPostProcessor fastQueueClients(BeanFactory beans) {
    return new DestructionAwareBeanPostProcessor() {
      @Override
      public Object postProcessBeforeInitialization(Object bean, String name) {
        if (bean instanceof FastQueue client) {
          client.recordCreates();
          client.join(new SpringFramework(beans));
        }
        return bean;
      }

      @Override
      public boolean requiresDestruction(Object bean) {
        return bean instanceof FastQueue;
      }

      @Override
      public void postProcessBeforeDestruction(Object bean, String name) {
        ((FastQueue) bean).flush();
      }
    };
  }

  private static ThreadFactory threads(Environment environment, ClassLoader classLoader) {
    boolean isVirtual =
        environment.getProperty("spring.threads.virtual.enabled", boolean.class, false);
    // A job that hangs must not keep the JVM alive. Virtual threads are always daemons.
    Thread.Builder builder = isVirtual ? Thread.ofVirtual() : Thread.ofPlatform().daemon();
    ThreadFactory factory = builder.name("fastqueue-job-", 1).factory();
    return task -> {
      Thread thread = factory.newThread(task);
      thread.setContextClassLoader(classLoader);
      return thread;
    };
  }

  /** Puts the current span into attributes, which an observation does only for a new span. */
  interface CurrentTrace extends Consumer<Map<String, String>> {}

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(Propagator.class)
  static class Tracing {
    @Bean
    CurrentTrace fastQueueCurrentTrace(
        ObjectProvider<io.micrometer.tracing.Tracer> tracers,
        ObjectProvider<Propagator> propagators) {
      var tracer =
          SingletonSupplier.of(
              () -> tracers.getIfAvailable(() -> io.micrometer.tracing.Tracer.NOOP));
      var propagator =
          SingletonSupplier.of(() -> propagators.getIfAvailable(() -> Propagator.NOOP));
      return carrier -> {
        var span = tracer.obtain().currentSpan();
        if (span != null) {
          propagator.obtain().inject(span.context(), carrier, Map::put);
        }
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(JsonMapper.class)
  static class Jackson3 {
    @Bean
    @ConditionalOnMissingBean
    @ConditionalOnBean(JsonMapper.class)
    Codec fastQueueJackson3Codec(JsonMapper jsonMapper) {
      return Codec.checked(new Jackson3Codec(jsonMapper));
    }
  }

  /** An application that has both mappers uses Jackson 3, as Boot 4 does. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(ObjectMapper.class)
  static class Jackson2 {
    @Bean
    @ConditionalOnMissingBean(value = Codec.class, type = "tools.jackson.databind.json.JsonMapper")
    @ConditionalOnBean(ObjectMapper.class)
    Codec fastQueueJackson2Codec(ObjectMapper objectMapper) {
      return Codec.checked(new Jackson2Codec(objectMapper));
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.transaction.TransactionExecutionListener")
  static final class WithTransactions {
    private WithTransactions() {}

    @Bean
    static TransactionWatch fastQueueTransactionWatch() {
      return new TransactionWatch();
    }

    @Bean
    static FastQueueTransactions fastQueueTransactions(BeanFactory beans) {
      return new FastQueueTransactions(beans);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(JdbcTemplate.class)
  static class Outbox {
    @Bean
    @ConditionalOnMissingBean
    @ConditionalOnSingleCandidate(DataSource.class)
    FastQueueOutbox fastQueueOutbox(
        DataSource dataSource, FastQueueProperties properties, RelayWatch watch) {
      var outbox = new FastQueueOutbox(dataSource, properties.outbox().table());
      outbox.observe(watch::inserted);
      return outbox;
    }

    @Bean
    RelayWatch fastQueueRelayWatch(ObjectProvider<TestNode> testNodes) {
      return new RelayWatch(testNodes.getIfAvailable() != null);
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
  @ConditionalOnExpression(HEALTH_IS_ON)
  static class Boot3Health {
    @Bean
    @ConditionalOnMissingBean(name = "fastqueueHealthIndicator")
    org.springframework.boot.actuate.health.HealthIndicator fastqueueHealthIndicator(
        FastQueue client, ObjectProvider<Listeners> listeners) {
      return () -> {
        var health = FastQueueHealth.check(client, listeners.getIfAvailable());
        return org.springframework.boot.actuate.health.Health.status(health.isUp() ? "UP" : "DOWN")
            .withDetails(health.details())
            .build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.health.contributor.HealthIndicator.class)
  @ConditionalOnExpression(HEALTH_IS_ON)
  static class Boot4Health {
    @Bean
    @ConditionalOnMissingBean(name = "fastqueueHealthIndicator")
    org.springframework.boot.health.contributor.HealthIndicator fastqueueHealthIndicator(
        FastQueue client, ObjectProvider<Listeners> listeners) {
      return () -> {
        var health = FastQueueHealth.check(client, listeners.getIfAvailable());
        return org.springframework.boot.health.contributor.Health.status(
                health.isUp() ? "UP" : "DOWN")
            .withDetails(health.details())
            .build();
      };
    }
  }
}
