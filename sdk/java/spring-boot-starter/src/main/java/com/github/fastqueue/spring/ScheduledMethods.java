package com.github.fastqueue.spring;

import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.beans.DirectFieldAccessor;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.scheduling.TaskScheduler;
import org.springframework.scheduling.annotation.ScheduledAnnotationBeanPostProcessor;
import org.springframework.scheduling.config.ScheduledTaskRegistrar;
import org.springframework.scheduling.config.TaskSchedulerRouter;

/**
 * Ends {@code @Scheduled} methods when the context closes. Their schedulers would do that, but
 * {@link LifecycleOrder} keeps them open during the drain.
 */
final class ScheduledMethods {
  private ScheduledMethods() {}

  /** Cancels the tasks only if all schedulers that can run them would have closed by now. */
  static void cancel(ConfigurableListableBeanFactory beans, Collection<?> keptOpen) {
    if (keptOpen.isEmpty()) {
      return;
    }
    for (var holder :
        beans.getBeansOfType(ScheduledAnnotationBeanPostProcessor.class, false, false).values()) {
      List<Object> schedulers = schedulersOf(holder, beans);
      if (!schedulers.isEmpty()
          && keptOpen.containsAll(schedulers)
          && schedulers.stream().noneMatch(ScheduledMethods::closesLate)) {
        holder.getScheduledTasks().forEach(task -> task.cancel(false));
      }
    }
  }

  /** A SchedulingConfigurer can set a scheduler. Otherwise, Spring chooses among the beans. */
  private static List<Object> schedulersOf(Object holder, ConfigurableListableBeanFactory beans) {
    if (field(holder, "registrar") instanceof ScheduledTaskRegistrar registrar
        && registrar.getScheduler() != null
        && !(registrar.getScheduler() instanceof TaskSchedulerRouter)) {
      return List.of(registrar.getScheduler());
    }
    return Stream.of(beans.getBeanNamesForType(TaskScheduler.class, false, false))
        .map(beans::getSingleton)
        .filter(Objects::nonNull)
        .toList();
  }

  private static boolean closesLate(Object scheduler) {
    return Stream.of(
            "acceptTasksAfterContextClose",
            "waitForTasksToCompleteOnShutdown",
            "continueExistingPeriodicTasksAfterShutdownPolicy")
        .anyMatch(name -> field(scheduler, name) instanceof Boolean isSet && isSet);
  }

  /** Spring has no getters for these fields. Returns null if the object lacks the field. */
  private static Object field(Object owner, String name) {
    var fields = new DirectFieldAccessor(owner);
    return fields.isReadableProperty(name) ? fields.getPropertyValue(name) : null;
  }
}
