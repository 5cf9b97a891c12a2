package com.github.fastqueue.spring;

import com.github.fastqueue.GiveUp;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.validation.BeanPropertyBindingResult;
import org.springframework.validation.FieldError;
import org.springframework.validation.ObjectError;
import org.springframework.validation.SmartValidator;
import org.springframework.validation.annotation.ValidationAnnotationUtils;

/**
 * Checks a payload whose parameter has {@code @Valid} or {@code @Validated}, as a controller does.
 */
final class Validation {
  private final Object[] groups; // null without such an annotation
  private final SmartValidator validator;

  Validation(BeanFactory beans, Method method) {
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
  }

  /** Makes the job dead, because a retry would have the same payload. */
  void check(Object payload) {
    if (validator == null || payload == null) {
      return;
    }
    if (payload instanceof Collection<?> items) {
      items.forEach(this::check);
      return;
    }
    var errors = new BeanPropertyBindingResult(payload, "payload");
    validator.validate(payload, errors, groups);
    if (errors.hasErrors()) {
      throw new GiveUp(
          "invalid_payload: "
              + errors.getAllErrors().stream()
                  .map(Validation::describe)
                  .sorted()
                  .collect(Collectors.joining("; ")));
    }
  }

  private static String describe(ObjectError error) {
    return (error instanceof FieldError field ? field.getField() + " " : "")
        + error.getDefaultMessage();
  }
}
