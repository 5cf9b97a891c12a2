// Inserts the rows that `fastqueue relay` reads.

import { invalid } from "./errors.js";
import type { Entry } from "./message.js";
import { driverOf, type OutboxTransaction } from "./outbox-transaction.js";

const optionsName = "fastqueue.options";
const columns = "(queue, body, message_group, priority, delay_seconds, attributes)";
const maxLabelBytes = 128;

export interface TableOption {
  /** The outbox, as TABLE or SCHEMA.TABLE. Default: fastqueue_outbox. */
  table?: string | undefined;
}

/** @internal */
export interface Outbox extends TableOption {
  db: OutboxTransaction;
  queue: string;
  /** The user's call, which errors name. */
  method: "sendToOutbox" | "viaOutbox";
}

/** @internal */
export interface Row extends Pick<Entry, "MessageBody" | "MessageGroupId" | "Priority" | "DelaySeconds" | "MessageAttributes"> {
  /** The members of the attribute fastqueue.options. */
  options: { MessageDeduplicationId?: string | undefined; MessageGroupId?: string | undefined; Set?: unknown };
}

/** @internal Checks a row, and returns the function that inserts it. */
export function prepareRow(outbox: Outbox, row: Row): () => PromiseLike<unknown> {
  const { db, table = "fastqueue_outbox", queue, method } = outbox;
  const { MessageBody, MessageGroupId = null, Priority = null, DelaySeconds = null, MessageAttributes = {}, options } = row;
  const call = `${method} of ${queue}`;
  const driver = driverOf(db);
  if (!driver) {
    const libraries = "pg, Kysely, Drizzle, postgres.js, TypeORM or Prisma";
    throw invalid(`${call}: the first argument must be a transaction of ${libraries}, or have query(text, values).`);
  }

  const labels = [MessageGroupId, options.MessageGroupId, options.MessageDeduplicationId];
  const longest = Math.max(...labels.map((label) => Buffer.byteLength(label ?? "")));
  const rules: [isBroken: unknown, text: string][] = [
    ["idleCount" in db, "a pool would insert outside your transaction. Give the client from pool.connect()"],
    [driver.remedy, `it got no transaction, so a rollback would not undo the row. Pass ${driver.remedy}`],
    [typeof table !== "string" || !/^[^.]+(\.[^.]+)?$/.test(table), "table must be TABLE or SCHEMA.TABLE"],
    [options.Set, "a row cannot join a set, which could end before the row is sent. Use send"],
    [longest > maxLabelBytes, `a key or group has ${longest} bytes, and the limit is ${maxLabelBytes}`],
    [optionsName in MessageAttributes, `the attribute ${optionsName} is reserved. Choose another name`],
  ];
  for (const [isBroken, text] of rules) if (isBroken) throw invalid(`${call}: ${text}.`);

  const typed = Object.entries(MessageAttributes).map(([name, StringValue]) => [name, { DataType: "String", StringValue }]);
  const attributes = JSON.stringify({ ...Object.fromEntries(typed), [optionsName]: options });
  const quoted = `"${table.replaceAll('"', '""').replace(".", '"."')}"`;
  const text = `INSERT INTO ${quoted} ${columns} VALUES ($1, $2, $3, $4, $5, $6::text::jsonb)`;
  return () => driver.execute(text, [queue, MessageBody, MessageGroupId, Priority, DelaySeconds, attributes]);
}
