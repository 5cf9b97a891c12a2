package com.github.fastqueue.spring;

import java.time.LocalDateTime;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.springframework.scheduling.support.CronExpression;

/** Translates the cron expressions of Spring to those of crontab. */
final class Cron {
  private static final LocalDateTime A_SUNDAY = LocalDateTime.of(2023, 1, 1, 0, 0);

  private Cron() {}

  /** Returns five fields with the times of Spring's six. The cluster checks any other text. */
  static String toCrontab(String expression) {
    String[] fields = expression.strip().split("\\s+", -1);
    boolean isSpring = fields.length == 6 && CronExpression.isValidExpression(expression.strip());
    if (!isSpring || !fields[0].matches("0+")) {
      return expression;
    }
    if (fields[3].contains("W") || fields[5].toUpperCase(Locale.ROOT).matches(".*[L#].*")) {
      throw rejected(expression, "has W, # or a last day of the week, which schedules lack");
    }
    String days = fields[3].replace('?', '*');
    String weekdays = weekdays(fields[5]);
    if (!days.startsWith("*") && !weekdays.equals("*")) {
      throw rejected(
          expression,
          "has days of the month and of the week. Spring needs both to match, and a schedule"
              + " either one. Give only one, and check the other in the listener");
    }
    return String.join(" ", fields[1], fields[2], days, fields[4], weekdays);
  }

  /** Lists the days, because the steps of Spring begin on Monday and those of crontab on Sunday. */
  private static String weekdays(String field) {
    CronExpression midnights = CronExpression.parse("0 0 0 * * " + field);
    List<Integer> days =
        IntStream.range(0, 7).filter(i -> has(midnights, A_SUNDAY.plusDays(i))).boxed().toList();
    return days.size() == 7
        ? "*"
        : days.stream().map(String::valueOf).collect(Collectors.joining(","));
  }

  private static boolean has(CronExpression expression, LocalDateTime time) {
    return time.equals(expression.next(time.minusSeconds(1)));
  }

  private static IllegalArgumentException rejected(String expression, String reason) {
    return new IllegalArgumentException("the cron expression \"" + expression + "\" " + reason);
  }
}
