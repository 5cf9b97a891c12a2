/**
 * The implementation of the library. The module exports nothing in or below this package, and any
 * release can change it.
 *
 * <p>Each package uses only those that come later in this list: {@code worker} holds jobs and their
 * leases, {@code stream} talks to a node over a WebSocket, {@code run} calls a handler and its
 * steps, {@code http} makes requests, {@code codec} converts the user's values, and {@code util}
 * has the basics.
 *
 * <p>All of them use public classes, such as exceptions. Where they need a member that users must
 * not see, they go through {@link Access}. Before you add a method there, try to let the public
 * class hold an internal object instead, as {@code Job} holds a {@code JobRun}.
 */
package com.github.fastqueue.internal;
