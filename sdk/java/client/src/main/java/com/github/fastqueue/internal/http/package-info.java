/**
 * Makes the HTTP requests of a client, by the rules of sdk/producers.md. A call runs in the
 * caller's thread.
 *
 * <p>{@link ApiClient} limits the concurrent calls, {@link RetryingCall} tries the nodes, and
 * {@link Transport} holds the JDK's HttpClient. A send is an {@link OutgoingMessage} in a {@link
 * SendRequest}, which {@link SendCombiner} can share with other sends.
 */
package com.github.fastqueue.internal.http;
