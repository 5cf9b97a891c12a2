import type { Compensated } from "./compensated.js";
import { type SendOptions, typesAttribute } from "./message.js";
import { type Outgoing, origin } from "./outgoing.js";

/** A job that a handler has sent in a test run, with its options. */
export interface TestSend extends SendOptions {
  queue: string;
  data: unknown;
  /** The other two values appear as `once` and `asSignal`. */
  ifExists?: "ignore" | "replace" | "update" | undefined;
  /** The send has `ifExists: "once"`. */
  once?: true;
  /** The send has `ifExists: "signal"`. */
  asSignal?: true;
  /** What a compensation gets as `job.compensates`. It is not enumerable, so `toEqual` ignores it. */
  compensates?: Compensated;
}

/** @internal */
export function describeSent({ MessageBody, MessageAttributes, [origin]: { target, options } }: Outgoing): TestSend {
  const data = target.payload.withoutSchema().decode(MessageBody, MessageAttributes?.[typesAttribute]);
  const { ifExists, ...sent } = { queue: target.name, data, ...options };
  if (ifExists === "once") return { ...sent, once: true };
  if (ifExists === "signal") return { ...sent, asSignal: true };
  return ifExists ? { ...sent, ifExists } : sent;
}
