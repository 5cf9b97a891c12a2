package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.github.fastqueue.FastQueue;
import com.github.fastqueue.Job;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.binder.MeterBinder;
import io.micrometer.tracing.Tracer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Lazy;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.test.util.ReflectionTestUtils;

/** Health, metrics and traces in an application with all of Boot's auto-configuration. */
@Tag("slow")
class ActuatorTest extends Fixture {
  @EnableAutoConfiguration(
      excludeName = {
        "org.springframework.boot.autoconfigure.jdbc.DataSourceAutoConfiguration",
        "org.springframework.boot.jdbc.autoconfigure.DataSourceAutoConfiguration"
      })
  static class Application {
    @Autowired @Lazy Tracer tracer;

    /** Through it, the registries depend on the client. */
    @Bean
    MeterBinder gauge(FastQueue client) {
      return registry -> Gauge.builder("nodes", () -> client.cluster().size()).register(registry);
    }

    @FastQueueListener(queue = "${q}")
    String trace(String what, Job job) {
      if (what.equals("fail")) {
        throw new IllegalStateException("broken");
      }
      return job.step("look", String.class, () -> tracer.currentSpan().context().traceId());
    }
  }

  private ConfigurableApplicationContext startApplication() {
    set(
        "management.endpoint.health.probes.enabled=true",
        "management.endpoints.jmx.exposure.include=health",
        "spring.jmx.enabled=true",
        "spring.main.banner-mode=off");
    var environment = new StandardEnvironment();
    environment
        .getPropertySources()
        .remove(StandardEnvironment.SYSTEM_ENVIRONMENT_PROPERTY_SOURCE_NAME);
    properties().applyTo(environment);
    var application = new SpringApplication(Application.class);
    application.setEnvironment(environment);
    contexts.add(application.run());
    return contexts.get(contexts.size() - 1);
  }

  /** Boot 3 and 4 have the endpoint in different packages. */
  private static String health(ConfigurableApplicationContext context, String path) {
    Object health =
        ReflectionTestUtils.invokeMethod(
            context.getBean("healthEndpoint"), "healthForPath", (Object) new String[] {path});
    return ReflectionTestUtils.invokeMethod(health, "getStatus").toString();
  }

  @Test
  void tracesMetricsAndHealth() {
    set("fastqueue.api-key=" + NODE.createApiKey("send " + name, "receive " + name));
    var context = startApplication();
    var jobs = context.getBean(FastQueue.class).queue(name, String.class, String.class);

    var tracer = context.getBean(Tracer.class);
    var request = tracer.nextSpan().start();
    String traceId = request.context().traceId();
    var scope = tracer.withSpan(request);
    try (scope) {
      assertThat(jobs.send("good").result(PATIENCE)).isEqualTo(traceId);
      assertThat(jobs.entry("outbox", o -> {}).get("MessageAttributes"))
          .asString()
          .contains("traceparent=00-" + traceId);
    }
    String foreign = "4bf92f3577b34da6a3ce929d0e0e4736";
    assertThat(
            jobs.send(
                    "good",
                    o -> o.attribute("traceparent", "00-" + foreign + "-00f067aa0ba902b7-01"))
                .result(PATIENCE))
        .isEqualTo(foreign);
    assertThat(reasonOfDeath(jobs.send("fail"))).contains("broken");

    var meters = context.getBean(MeterRegistry.class);
    assertThat(meters.get("fastqueue.send").tag("messaging.destination.name", name).timer().count())
        .isEqualTo(3);
    assertThat(meters.get("fastqueue.process").tag("error", "none").timer().count()).isEqualTo(2);
    assertThat(
            meters.get("fastqueue.process").tag("error", "IllegalStateException").timer().count())
        .isEqualTo(1);
    assertThat(meters.get("fastqueue.step").timer().count()).isEqualTo(2);

    assertThat(health(context, "fastqueue")).isEqualTo("UP");
    queue.delete();
    eventually(() -> assertThat(health(context, "fastqueue")).isEqualTo("DOWN"));
    assertThat(health(context, "liveness")).isEqualTo("UP");
    assertThat(health(context, "readiness")).isEqualTo("UP");
  }

  @Test
  void healthOfASenderWithoutANodeAndItsSwitch() throws Exception {
    set("fastqueue.url=http://127.0.0.1:" + freePort(), "fastqueue.listeners.enabled=false");
    Object health =
        ReflectionTestUtils.invokeMethod(start().getBean("fastqueueHealthIndicator"), "health");
    assertThat(health).asString().startsWith("DOWN").contains("error");
    set("management.health.fastqueue.enabled=false");
    assertThat(start().containsBean("fastqueueHealthIndicator")).isFalse();
  }
}
