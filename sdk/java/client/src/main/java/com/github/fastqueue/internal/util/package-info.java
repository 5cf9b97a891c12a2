/**
 * What all other packages need: the clock, threads, the log, checks of arguments, exceptions, and
 * the JSON of the API ({@link Fields}, {@link Json}).
 */
package com.github.fastqueue.internal.util;
