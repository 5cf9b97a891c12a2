// Spans for OpenTelemetry. All 1.x copies of @opentelemetry/api share an SDK through one global symbol. This file reads that symbol
// and imports only types, so it works in a bundle and without the package, and costs nothing without an SDK.

import type { Attributes, Context, ContextManager, Span, TextMapPropagator, TracerProvider } from "@opentelemetry/api";
import { FastQueueError } from "./errors.js";
import { type Entry, maxAttributes, maxMessageBytes, sizeOf } from "./message.js";

interface Registered {
  trace?: TracerProvider;
  context?: ContextManager;
  propagation?: TextMapPropagator;
}

const apiKey = Symbol.for("opentelemetry.js.api.1");
const spanKey = Symbol.for("OpenTelemetry Context Key SPAN");
const spanKinds = { send: 3, process: 4, step: 0 }; // PRODUCER, CONSUMER and INTERNAL
const stepAttribute = "fastqueue.step.name";
const statusError = 2;
/** Covers the type names that a node counts for attributes. */
const spareBytes = 256;

function contextOf(values: ReadonlyMap<symbol, unknown>): Context {
  return {
    getValue: (key) => values.get(key),
    setValue: (key, value) => contextOf(new Map(values).set(key, value)),
    deleteValue: (key) => contextOf(new Map(values).set(key, undefined)),
  };
}

const rootContext = contextOf(new Map());

function registered(): Registered | undefined {
  const api = (globalThis as { [apiKey]?: Registered })[apiKey];
  return api?.trace && api;
}

/** The span of a send, a job or a step. */
export class Trace {
  readonly #api: Registered;
  readonly #span: Span;
  readonly #context: Context;

  /** Runs a send in its span, which is undefined without an SDK. */
  static async send<T>(queue: string, send: (trace: Trace | undefined) => Promise<T>): Promise<T> {
    const api = registered();
    if (!api) return await send(undefined); // await keeps the caller in stack traces
    const trace = new Trace(api, "send", queue, api.context?.active() ?? rootContext);
    try {
      return await trace.run(() => send(trace));
    } catch (error) {
      trace.fail(error);
      throw error;
    } finally {
      trace.end();
    }
  }

  /** Returns undefined without an SDK. */
  static ofJob(job: { queue: string; id: string; attributes: Record<string, string> }): Trace | undefined {
    const api = registered();
    if (!api) return undefined;
    const parent = api.propagation?.extract(rootContext, job.attributes, { keys: Object.keys, get: (from, name) => from[name] });
    return new Trace(api, "process", job.queue, parent ?? rootContext, { "messaging.message.id": job.id });
  }

  /** Asks the SDK to export its spans, because the process is about to exit. */
  static flush(): void {
    const proxy = registered()?.trace as { getDelegate?(): { forceFlush?(): Promise<void> } } | undefined;
    const provider = proxy?.getDelegate?.();
    provider?.forceFlush?.().catch(() => {});
  }

  private constructor(api: Registered, operation: keyof typeof spanKinds, queue: string, parent: Context, more?: Attributes) {
    const step = more?.[stepAttribute];
    const attributes = {
      "messaging.system": "fastqueue",
      ...(step ? {} : { "messaging.operation.name": operation, "messaging.operation.type": operation }),
      "messaging.destination.name": queue,
      ...more,
    };
    const tracer = (api.trace as TracerProvider).getTracer("fastqueue");
    this.#api = api;
    this.#span = tracer.startSpan(`${operation} ${step ?? queue}`, { kind: spanKinds[operation], attributes }, parent);
    this.#context = parent.setValue(spanKey, this.#span);
  }

  /** Begins the span of a step of this job, below the active one. */
  ofStep(job: { queue: string; id: string }, name: string): Trace {
    const parent = this.#api.context?.active() ?? this.#context;
    return new Trace(this.#api, "step", job.queue, parent, { "messaging.message.id": job.id, [stepAttribute]: name });
  }

  /** Calls a function while the span is active. */
  run<T>(call: () => T): T {
    return this.#api.context ? this.#api.context.with(this.#context, call) : call();
  }

  /** Adds the context to a message, unless it has one or would exceed a limit. */
  inject(entry: Entry): void {
    const carrier: Record<string, string> = {};
    this.#api.propagation?.inject(this.#context, carrier, { set: (to, name, value) => (to[name] = value) });
    if (!carrier.traceparent || entry.MessageAttributes?.traceparent !== undefined) return;
    for (const name of ["traceparent", "tracestate"]) {
      const value = carrier[name];
      if (!value) return;
      const MessageAttributes = { [name]: value, ...entry.MessageAttributes };
      if (Object.keys(MessageAttributes).length > maxAttributes) return;
      if (sizeOf({ ...entry, MessageAttributes }) + spareBytes > maxMessageBytes) return;
      entry.MessageAttributes = MessageAttributes;
    }
  }

  set(name: string, value: string | number): void {
    this.#span.setAttribute(name, value);
  }

  fail(error: unknown): void {
    this.set("error.type", error instanceof FastQueueError ? error.code : error instanceof Error ? error.name : "_OTHER");
    this.#span.setStatus({ code: statusError });
    if (error instanceof Error) this.#span.recordException(error);
  }

  end(): void {
    this.#span.end();
  }
}
