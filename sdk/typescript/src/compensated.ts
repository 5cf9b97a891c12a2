/** The step or call that a compensation undoes. */
export interface Compensated {
  /** The queue of the job that has rolled back. */
  readonly queue: string;
  readonly jobId: string;
  /** The name of the step or call. */
  readonly step: string;
  /** The reason of the stop, or the first line of the error. */
  readonly reason: string;
  /** Whether the step, or the only child of the call, has saved a success. It can have had its effect without one. */
  readonly hasValue: boolean;
  /** The saved value. In the handler of the compensation, that of a step has its types. */
  readonly value?: unknown;
  /** Only for a call: the result of each child, or undefined for one that has failed. */
  readonly values?: readonly unknown[] | undefined;
}

/** @internal With the field names of the API. */
export interface WireCompensated {
  Queue: string;
  MessageId: string;
  Step: string;
  Reason: string;
  Value?: string | undefined;
  Meta?: string | undefined;
  Values?: (string | null)[] | undefined;
}

/** @internal */
export function compensatedOf(wire: WireCompensated, parse: (text: string, step: string, types?: string) => unknown): Compensated {
  const { Queue: queue, MessageId: jobId, Step: step, Reason: reason, Value, Values } = wire;
  const read = (text: string | null | undefined) => (text ? parse(text, step, wire.Meta) : undefined);
  return { queue, jobId, step, reason, hasValue: Value !== undefined, value: read(Value), values: Values?.map(read) };
}
