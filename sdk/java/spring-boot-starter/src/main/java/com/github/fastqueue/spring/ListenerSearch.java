package com.github.fastqueue.spring;

import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.aop.scope.ScopedProxyUtils;
import org.springframework.beans.factory.BeanFactoryUtils;
import org.springframework.beans.factory.FactoryBean;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.core.MethodIntrospector;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils.MethodFilter;

/** Finds the annotated methods of all beans, also of lazy ones that nothing has used yet. */
final class ListenerSearch {
  private ListenerSearch() {}

  static List<Listener> find(ConfigurableListableBeanFactory beans, Listener.Shared shared) {
    List<Listener> found = new ArrayList<>();
    for (String name : beans.getBeanNamesForType(Object.class, true, false)) {
      boolean isHelper =
          ScopedProxyUtils.isScopedTarget(name) || BeanFactoryUtils.isFactoryDereference(name);
      Class<?> type = isHelper ? null : classOf(beans, name);
      for (Method method : annotatedMethods(type)) {
        checkNotRetried(type, method);
        found.add(create(shared, beans.getBean(name), type, method));
      }
    }
    checkUnique(
        found,
        "queue",
        Listener::queue,
        "Each job would reach only one. Use concurrency for more jobs at a time, or a topic for a copy each.");
    checkUnique(found, "schedule", Listener::scheduleName, "Give each schedule its own name.");
    return List.copyOf(found);
  }

  private static void checkNotRetried(Class<?> type, Method method) {
    if (ListenerMethod.retriesAJob(type, method)) {
      throw new ListenerException(
          "The method "
              + Listener.nameOf(type, method)
              + " is not valid: a retry within one attempt would repeat its follow-up jobs and the"
              + " names of its steps. Let the queue retry it, or move @Retryable or @Retry to a"
              + " method of another bean that takes no Job",
          null);
    }
  }

  private static void checkUnique(
      List<Listener> listeners, String noun, Function<Listener, String> nameOf, String advice) {
    Map<String, Listener> byName = new HashMap<>();
    for (Listener listener : listeners) {
      String name = nameOf.apply(listener);
      Listener other = name == null ? null : byName.put(name, listener);
      if (other != null) {
        throw new ListenerException(
            "The %s %s has two listeners, %s and %s. %s"
                .formatted(noun, name, other, listener, advice),
            null);
      }
    }
  }

  /** Returns the class behind any proxy. */
  private static Class<?> classOf(ConfigurableListableBeanFactory beans, String name) {
    String scoped = ScopedProxyUtils.getTargetBeanName(name);
    String target = beans.containsBeanDefinition(scoped) ? scoped : name;
    Object singleton = beans.getSingleton(target);
    Class<?> type =
        singleton == null || singleton instanceof FactoryBean
            ? beans.getType(target, false)
            : AopProxyUtils.ultimateTargetClass(singleton);
    return type == null ? null : ClassUtils.getUserClass(type);
  }

  private static Set<Method> annotatedMethods(Class<?> type) {
    if (type == null || !AnnotationUtils.isCandidateClass(type, FastQueueListener.class)) {
      return Set.of();
    }
    MethodFilter isAnnotated =
        method ->
            AnnotatedElementUtils.hasAnnotation(method, FastQueueListener.class)
                || AnnotatedElementUtils.hasAnnotation(method, FastQueueSchedule.class)
                || ListenerMethod.retriesAJob(type, method);
    try {
      return MethodIntrospector.selectMethods(type, isAnnotated);
    } catch (IllegalStateException e) {
      if (e.getCause() instanceof LinkageError) {
        return Set.of(); // a lazy bean whose methods need a library that the application lacks
      }
      throw e;
    }
  }

  private static Listener create(
      Listener.Shared shared, Object bean, Class<?> type, Method method) {
    try {
      return new Listener(shared, bean, type, method);
    } catch (RuntimeException e) {
      throw new ListenerException(
          "The listener " + Listener.nameOf(type, method) + " is not valid: " + e.getMessage(), e);
    }
  }
}
