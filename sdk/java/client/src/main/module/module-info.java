/**
 * Sends jobs to FastQueue, and runs them.
 *
 * <p>The build adds this descriptor to the jar after it has put Gson there. The compiler does not
 * see it, so add a line here when the code begins to use another module.
 */
module com.github.fastqueue {
  requires java.net.http;
  requires jdk.unsupported; // for SIGTERM and SIGINT
  requires static java.sql; // Gson has adapters for its dates
  requires static io.opentelemetry.api;
  requires static io.opentelemetry.context;
  requires static org.junit.jupiter.api;
  requires static org.slf4j;

  exports com.github.fastqueue;

  // Mappers and mocks use reflection on the public classes.
  opens com.github.fastqueue;
}
