/**
 * FastQueue for Spring Boot 3 and 4.
 *
 * <p>{@link com.github.fastqueue.spring.FastQueueListener} runs the jobs of a queue in a method of
 * a bean, and {@link com.github.fastqueue.spring.FastQueueSchedule} sends such jobs at planned
 * times. Inject {@link com.github.fastqueue.FastQueue} to send jobs, or {@link
 * com.github.fastqueue.spring.FastQueueOutbox} to send them in a transaction.
 */
package com.github.fastqueue.spring;
