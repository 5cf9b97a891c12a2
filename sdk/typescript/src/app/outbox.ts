import { invalid } from "../errors.js";
import type { Entry, SendOptions } from "../message.js";

/** A PostgreSQL connection inside your transaction, such as a client of `pg`. */
export interface OutboxConnection {
  query(text: string, values: (string | number | null)[]): PromiseLike<unknown>;
}

export interface OutboxOptions extends Omit<SendOptions, "set"> {
  /** The outbox, as TABLE or SCHEMA.TABLE. Default: fastqueue_outbox. */
  table?: string | undefined;
}

const optionsName = "fastqueue.options";
const columns = "(queue, body, message_group, priority, delay_seconds, attributes)";

/** @internal Checks a row, and returns the function that inserts it. */
export function prepareInsert(db: OutboxConnection, table: string, queue: string, entry: Entry): () => PromiseLike<unknown> {
  const { MessageBody, MessageGroupId = null, Priority = null, DelaySeconds = null, MessageAttributes = {}, ...options } = entry;
  const longest = Math.max(Buffer.byteLength(MessageGroupId ?? ""), Buffer.byteLength(entry.MessageDeduplicationId ?? ""));
  const rules: [isBroken: unknown, text: string][] = [
    [typeof db?.query !== "function", "the first argument must be the connection of your transaction, with query(text, values)"],
    ["idleCount" in Object(db), "a pool would insert outside your transaction. Give the client from pool.connect()"],
    [typeof table !== "string" || !/^[^.]+(\.[^.]+)?$/.test(table), "table must be TABLE or SCHEMA.TABLE"],
    [entry.Set, "a row cannot join a set, which could end before the row is sent. Use send"],
    [longest > 128, `a key or group has ${longest} bytes, and the limit is 128`],
    [optionsName in MessageAttributes, `the attribute ${optionsName} is reserved. Choose another name`],
  ];
  for (const [isBroken, text] of rules) if (isBroken) throw invalid(`sendToOutbox of ${queue}: ${text}.`);
  const typed = Object.entries(MessageAttributes).map(([name, StringValue]) => [name, { DataType: "String", StringValue }]);
  const attributes = JSON.stringify({ ...Object.fromEntries(typed), [optionsName]: options });
  const quoted = `"${table.replaceAll('"', '""').replace(".", '"."')}"`;
  const text = `INSERT INTO ${quoted} ${columns} VALUES ($1, $2, $3, $4, $5, $6::text::jsonb)`;
  return () => db.query(text, [queue, MessageBody, MessageGroupId, Priority, DelaySeconds, attributes]);
}
