import type { Entry, SendOptions } from "../message.js";
import type { Row, TableOption } from "../outbox-table.js";

export interface OutboxOptions extends Omit<SendOptions, "set">, TableOption {}

/** @internal The fields of a send that have no column become the row's options. */
export function rowOf(entry: Entry): Row {
  const { MessageBody, MessageGroupId, Priority, DelaySeconds, MessageAttributes, ...options } = entry;
  return { MessageBody, MessageGroupId, Priority, DelaySeconds, MessageAttributes, options };
}
