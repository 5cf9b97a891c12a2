package com.github.fastqueue.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.springframework.context.annotation.Import;

/**
 * Sends the committed jobs of each {@link FastQueueOutbox} bean to the node of {@link
 * AutoConfigureTestNode}, and deletes their rows, as {@code fastqueue relay} does. It also carries
 * out signals, stops and cancels.
 *
 * <p>Only rows that the test's own context has inserted are sent, so contexts can share a database.
 * A test that is itself {@code @Transactional} rolls back, and sends nothing.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.TYPE)
@Import(TestRelay.class)
public @interface AutoConfigureTestRelay {}
