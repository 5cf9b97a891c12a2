package com.github.fastqueue.spring;

import com.github.fastqueue.Mistakes;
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
  private volatile boolean isRejected;

  private ParameterConstraints(Validator validator, Object bean, Method method, Object[] hints) {
    this.validator = validator;
    this.target = Objects.requireNonNullElse(AopProxyUtils.getSingletonTarget(bean), bean);
    this.method = method;
    this.groups = Stream.of(hints).filter(Class.class::isInstance).toArray(Class<?>[]::new);
    if (Modifier.isStatic(method.getModifiers())) {
      String text =
          "Bean Validation skips the static method %s,"
              + " so only @Valid on the parameter itself checks fields. Remove static.";
      new Mistakes().report("unchecked_payload", "", text.formatted(method));
      isRejected = true;
    }
  }

  /** Returns null if the application has no validator. */
  static ParameterConstraints of(BeanFactory beans, Object bean, Method method, Object[] hints) {
    Validator validator = beans.getBeanProvider(Validator.class).getIfUnique();
    return validator == null ? null : new ParameterConstraints(validator, bean, method, hints);
  }

  List<String> violations(Object[] arguments) {
    if (isRejected) {
      return List.of();
    }
    try {
      return validator
          .forExecutables()
          .validateParameters(target, method, arguments, groups)
          .stream()
          .map(ParameterConstraints::describe)
          .toList();
    } catch (ConstraintDeclarationException e) {
      String text =
          "Only the fields of the payload of %s are checked,"
              + " because Bean Validation rejects its annotations: %s";
      new Mistakes().report("unchecked_payload", "", text.formatted(method, e.getMessage()));
      isRejected = true;
      return List.of();
    }
  }

  private static String describe(ConstraintViolation<?> violation) {
    String path = violation.getPropertyPath().toString(); // begins with the name of the method
    return path.substring(path.indexOf('.') + 1) + " " + violation.getMessage();
  }
}
