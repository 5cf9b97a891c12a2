package com.github.fastqueue.spring;

import com.github.fastqueue.Job;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.ParameterizedType;
import java.lang.reflect.Type;
import java.lang.reflect.WildcardType;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.core.GenericTypeResolver;
import org.springframework.core.KotlinDetector;
import org.springframework.core.ReactiveAdapterRegistry;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.scheduling.annotation.Async;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** A method of a bean whose signature fits a listener. Calls go through the proxy of the bean. */
final class ListenerMethod {
  private final Object bean;
  private final Method invocable;
  private final List<Type> parameters;
  private final Type payloadType;
  private final Type resultType;

  ListenerMethod(Object bean, Class<?> type, Method method, boolean isBatch) {
    checkThatItBlocks(type, method);
    if (AopUtils.isCglibProxy(bean) && Modifier.isFinal(method.getModifiers())) {
      throw new IllegalArgumentException("it is final, so its proxy cannot call it: remove final");
    }
    if (AopUtils.isAopProxy(bean) && Modifier.isStatic(method.getModifiers())) {
      throw new IllegalArgumentException("it would bypass the proxy of its bean: remove static");
    }
    this.bean = bean;
    invocable = throughProxy(bean, type, method);
    ReflectionUtils.makeAccessible(invocable);
    parameters =
        Stream.of(method.getGenericParameterTypes())
            .map(declared -> GenericTypeResolver.resolveType(declared, type))
            .map(resolved -> isBatch ? itemType(resolved) : resolved)
            .toList();
    if (isBatch && parameters.contains(Job.class) && isRetried(type, method)) {
      throw new IllegalArgumentException("a retry would send its follow-up jobs twice: remove it");
    }
    if (isAnnotated(method, "SendTo")) {
      throw new IllegalArgumentException("nothing would send its result to @SendTo. Use job.send");
    }
    if (isAnnotated(method, "SchedulerLock")) {
      throw new IllegalArgumentException(
          "@SchedulerLock would finish a job without running it while the lock is held. Remove it:"
              + " the cluster gives each job to one process");
    }

    List<Type> payloads = parameters.stream().filter(one -> one != Job.class).toList();
    if (payloads.size() > 1 || parameters.size() - payloads.size() > 1) {
      throw new IllegalArgumentException(
          "it can have one parameter for the payload and one of the type "
              + Job.class.getName()
              + ", but it has "
              + Stream.of(method.getParameterTypes()).map(Class::getName).toList()
              + ". Put several values into a record");
    }
    payloadType = payloads.isEmpty() ? null : boxed(payloads.get(0));
    Type declared = GenericTypeResolver.resolveType(method.getGenericReturnType(), type);
    boolean isVoid = declared == void.class || declared == Void.class;
    resultType = isVoid ? null : isBatch ? itemType(declared) : declared;
  }

  private static Type itemType(Type type) {
    if (type instanceof ParameterizedType list && list.getRawType() == List.class) {
      Type item = list.getActualTypeArguments()[0];
      return item instanceof WildcardType wildcard ? wildcard.getUpperBounds()[0] : item;
    }
    throw new IllegalArgumentException(
        "with batchSize, it takes and returns only List<...>, but has " + type.getTypeName());
  }

  /**
   * Reports whether a method of any bean takes a job and is retried. Spring, Spring Retry and
   * Resilience4j each have their own annotation.
   */
  static boolean retriesAJob(Class<?> type, Method method) {
    return List.of(method.getParameterTypes()).contains(Job.class) && isRetried(type, method);
  }

  private static boolean isRetried(Class<?> type, Method method) {
    return Stream.of(type, method).anyMatch(place -> isAnnotated(place, "Retry(able)?"));
  }

  private static boolean isAnnotated(AnnotatedElement place, String namePattern) {
    return MergedAnnotations.from(place, SearchStrategy.TYPE_HIERARCHY).stream()
        .anyMatch(annotation -> annotation.getType().getSimpleName().matches(namePattern));
  }

  /** Jackson would read null as 0 or false. */
  private static Type boxed(Type type) {
    return type instanceof Class<?> plain ? ClassUtils.resolvePrimitiveIfNecessary(plain) : type;
  }

  /** A JDK proxy has only the methods of interfaces, where a generic parameter is an Object. */
  private static Method throughProxy(Object bean, Class<?> type, Method method) {
    if (AopUtils.isJdkDynamicProxy(bean)) {
      for (Class<?> one : bean.getClass().getInterfaces()) {
        for (Method declared : one.getMethods()) {
          if (AopUtils.getMostSpecificMethod(declared, type).equals(method)) {
            return declared;
          }
        }
      }
    }
    return AopUtils.selectInvocableMethod(method, bean.getClass());
  }

  /** A job is done when the method returns, so work that goes on afterwards could be lost. */
  private static void checkThatItBlocks(Class<?> type, Method method) {
    Class<?> result = method.getReturnType();
    if (Future.class.isAssignableFrom(result)
        || CompletionStage.class.isAssignableFrom(result)
        || ReactiveAdapterRegistry.getSharedInstance().getAdapter(result) != null
        || KotlinDetector.isSuspendingFunction(method)) {
      throw new IllegalArgumentException(
          "it returns before its work is done, which would finish the job. Wait for the result");
    }
    if (result.isAnnotationPresent(FunctionalInterface.class)) {
      throw new IllegalArgumentException(
          "it returns a function, which nothing would call. Take the payload as a parameter");
    }
    if (AnnotatedElementUtils.hasAnnotation(method, Async.class)
        || AnnotatedElementUtils.hasAnnotation(type, Async.class)) {
      throw new IllegalArgumentException(
          "@Async would finish the job before its work is done. Set concurrency instead");
    }
  }

  /** Returns null if the method takes no payload. */
  Type payloadType() {
    return payloadType;
  }

  /** Returns null if the method returns nothing. */
  Type resultType() {
    return resultType;
  }

  /** For a batch, both values are lists. */
  Object[] arguments(Object payload, Object job) {
    Object[] arguments = new Object[parameters.size()];
    Arrays.setAll(arguments, i -> parameters.get(i) == Job.class ? job : payload);
    return arguments;
  }

  /** Throws what the method throws, without a wrapper. */
  Object invoke(Object[] arguments) throws Exception {
    try {
      return invocable.invoke(bean, arguments);
    } catch (InvocationTargetException e) {
      ReflectionUtils.rethrowException(e.getCause());
      throw e;
    }
  }
}
