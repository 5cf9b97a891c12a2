/**
 * Converts the user's values, which are payloads, results, signals and the values of steps, to text
 * and back.
 *
 * <p>{@link ValueFormat} joins a type with a codec. {@link StandardCodec} is the default codec, and
 * {@link CheckedCodec} rejects a value that would arrive changed.
 */
package com.github.fastqueue.internal.codec;
