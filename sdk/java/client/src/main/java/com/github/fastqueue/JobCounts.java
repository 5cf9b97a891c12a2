package com.github.fastqueue;

import java.util.Map;

/**
 * The result of {@link FastQueue#count}.
 *
 * @param queues the number of jobs by queue and state. Those without a matching job are missing
 * @param total the sum of these numbers
 * @param more whether the count has stopped at 10,000, so that further jobs may match
 */
public record JobCounts(Map<String, Map<JobStatus.State, Long>> queues, long total, boolean more) {}
