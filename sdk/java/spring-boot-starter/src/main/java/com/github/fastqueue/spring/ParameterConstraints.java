package com.github.fastqueue.spring;

import jakarta.validation.Constraint;
import jakarta.validation.ConstraintDeclarationException;
import jakarta.validation.ConstraintViolation;
import jakarta.validation.Validator;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.springframework.aop.framework.AopProxyUtils;
import org.springframework.beans.factory.BeanFactory;

/**
 * Lets Bean Validation check the parameters of a listener, which covers forms such as {@code
 * List<@Valid Item>}. It loads only if the application has Bean Validation.
 */
final class ParameterConstraints {
  private final Validator validator;
  private final Object target;
  private final Method method;
  private final Class<?>[] groups;

  private ParameterConstraints(Validator validator, Object bean, Method method, Object[] hints) {
    this.validator = validator;
    this.target = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(bean), bean);
    this.method = method;
    this.groups = Stream.of(hints).filter(Class.class::isInstance).toArray(Class<?>[]::new);
  }

  /**
   * Returns null if the application has no validator, or if Spring's check of the payload's fields
   * is all that a method needs which Bean Validation cannot check.
   */
  static ParameterConstraints of(
      BeanFactory beans, Object bean, Method method, Object[] hints, boolean checksFields) {
    Validator validator = beans.getBeanProvider(Validator.class).getIfUnique();
    if (validator == null) {
      return null;
    }
    var constraints = new ParameterConstraints(validator, bean, method, hints);
    String obstacle = constraints.obstacle();
    if (obstacle != null && (!checksFields || hasInnerConstraints(method))) {
      throw new IllegalArgumentException("Bean Validation cannot check its payload. " + obstacle);
    }
    return obstacle == null ? constraints : null;
  }

  List<String> violations(Object[] arguments) {
    return validator.forExecutables().validateParameters(target, method, arguments, groups).stream()
        .map(ParameterConstraints::describe)
        .toList();
  }

  /** Returns why Bean Validation cannot check the method, or null. */
  private String obstacle() {
    try {
      validator.getConstraintsForClass(target.getClass());
      return Modifier.isStatic(method.getModifiers()) ? "Remove static" : null;
    } catch (ConstraintDeclarationException e) {
      return e.getMessage();
    }
  }

  /** Looks for a constraint on a parameter, or for an annotation in the arguments of its type. */
  private static boolean hasInnerConstraints(Method method) {
    return Stream.of(method.getParameterAnnotations())
            .flatMap(Stream::of)
            .anyMatch(one -> one.annotationType().isAnnotationPresent(Constraint.class))
        || Stream.of(method.getAnnotatedParameterTypes())
            .anyMatch(type -> type.toString().matches(".*<.*@[\\w.]*\\.validat.*"));
  }

  private static String describe(ConstraintViolation<?> violation) {
    String path = violation.getPropertyPath().toString(); // begins with the name of the method
    return path.substring(path.indexOf('.') + 1) + " " + violation.getMessage();
  }
}
