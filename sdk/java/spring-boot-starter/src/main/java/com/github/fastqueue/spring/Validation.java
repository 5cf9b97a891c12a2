package com.github.fastqueue.spring;

import com.github.fastqueue.GiveUp;
import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.aop.support.AopUtils;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.core.annotation.AnnotationUtils;
import org.springframework.util.ClassUtils;
import org.springframework.validation.BeanPropertyBindingResult;
import org.springframework.validation.FieldError;
import org.springframework.validation.ObjectError;
import org.springframework.validation.SmartValidator;
import org.springframework.validation.annotation.Validated;
import org.springframework.validation.annotation.ValidationAnnotationUtils;

/**
 * Checks a payload whose parameter has {@code @Valid} or {@code @Validated}, as a controller does.
 */
final class Validation {
  private static final boolean HAS_BEAN_VALIDATION =
      ClassUtils.isPresent("jakarta.validation.Validator", Validation.class.getClassLoader());

  private final Object[] groups; // null without such an annotation
  private final Object[] nearestGroups; // of the parameter, or else the method, or else the class
  private final SmartValidator validator;
  private final ParameterConstraints constraints; // null unless Bean Validation applies

  Validation(BeanFactory beans, Object bean, Method method) {
    groups =
        Stream.of(method.getParameters())
            .flatMap(parameter -> Stream.of(parameter.getAnnotations()))
            .map(ValidationAnnotationUtils::determineValidationHints)
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(null);
    validator =
        groups == null ? null : beans.getBeanProvider(SmartValidator.class).getIfAvailable();
    if (groups != null && validator == null) {
      throw new IllegalArgumentException(
          "its payload needs a validator. Add spring-boot-starter-validation");
    }
    nearestGroups = groups != null && groups.length > 0 ? groups : groupsAround(bean, method);
    boolean isWanted = groups != null || declaresValid(method.getDeclaringClass(), method);
    constraints =
        isWanted && HAS_BEAN_VALIDATION
            ? ParameterConstraints.of(beans, bean, method, nearestGroups, validator != null)
            : null;
    if (isWanted && validator == null && constraints == null) {
      throw new IllegalArgumentException(
          "nothing checks its @Valid. Add spring-boot-starter-validation");
    }
  }

  private static Object[] groupsAround(Object bean, Method method) {
    Validated found = AnnotationUtils.findAnnotation(method, Validated.class);
    if (found == null) {
      found = AnnotationUtils.findAnnotation(AopUtils.getTargetClass(bean), Validated.class);
    }
    return found == null ? new Object[0] : found.value();
  }

  /** Looks for {@code @Valid} in the types of the parameters, also in an overridden method. */
  private static boolean declaresValid(Class<?> type, Method method) {
    boolean hasIt =
        Stream.of(type.getDeclaredMethods())
            .filter(one -> one.getName().equals(method.getName()) && hasValid(one))
            .anyMatch(one ->
                AopUtils.getMostSpecificMethod(one, method.getDeclaringClass()).equals(method));
    return hasIt
        || Stream.concat(Stream.ofNullable(type.getSuperclass()), Stream.of(type.getInterfaces()))
            .anyMatch(parent -> declaresValid(parent, method));
  }

  /** The text of an annotated type includes the annotations of its arguments at any depth. */
  private static boolean hasValid(Method method) {
    String annotations =
        Arrays.deepToString(method.getParameterAnnotations())
            + Arrays.toString(method.getAnnotatedParameterTypes());
    return annotations.contains("@jakarta.validation.Valid(");
  }

  /** Makes the job dead, because a retry would have the same payload. */
  void check(Object payload, Object[] arguments) {
    if (validator != null) {
      checkFields(payload, groups);
    }
    if (constraints != null) {
      reject(constraints.violations(arguments));
    }
  }

  /** Spring's validator also serves {@code @Validated}, and can be the application's own. */
  private void checkFields(Object value, Object[] hints) {
    if (value instanceof Collection<?> items) {
      items.forEach(item -> checkFields(item, hints));
    } else if (value != null) {
      var errors = new BeanPropertyBindingResult(value, "payload");
      validator.validate(value, errors, hints);
      reject(errors.getAllErrors().stream().map(Validation::describe).toList());
      itemsOf(value)
          .filter(item -> item != null && validator.supports(item.getClass()))
          .forEach(item -> checkFields(item, nearestGroups));
    }
  }

  private static Stream<?> itemsOf(Object value) {
    if (value instanceof Object[] items) {
      return Stream.of(items);
    }
    if (value instanceof Map<?, ?> map) {
      return map.values().stream();
    }
    return value instanceof Optional<?> optional ? optional.stream() : Stream.empty();
  }

  private static void reject(List<String> violations) {
    if (!violations.isEmpty()) {
      throw new GiveUp(
          "invalid_payload: " + violations.stream().sorted().collect(Collectors.joining("; ")));
    }
  }

  private static String describe(ObjectError error) {
    return (error instanceof FieldError field ? field.getField() + " " : "")
        + error.getDefaultMessage();
  }
}
