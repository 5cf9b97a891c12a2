import { untyped } from "../values/json.js";

/** An entry of a job with steps. The list of entries only grows, and ends with the job or its restart. */
export interface StepEntry {
  /** "sleep" and "timeout" are the ends of waits, and "child" is the end of a child. */
  kind: "step" | "sleep" | "signal" | "timeout" | "call" | "child";
  /** The name of the step, wait, signal or call. */
  name: string;
  /** When the entry was added. */
  time: Date;
  /** Parsed if it is JSON. Only a caller with the right receive gets it. */
  value?: unknown;
  /** Why a step or a child has failed. */
  error?: string;
  /** When a retry of the dead job made workers skip the entry. */
  voided?: Date;
  /** When the wait of a sleep or a timeout began. */
  began?: Date;
  /** The worker, or the sender of a signal. */
  by?: string;
  /** The queue of the children of a call. */
  queue?: string;
  /** The IDs of the children of a call. */
  children?: string[];
  /** The position of a child in its call, from 0. */
  index?: number;
  /** The ID of a child. */
  id?: string;
  /** The queue in which the entry was saved, once the job has moved. */
  savedIn?: string;
  /** How many jobs a step has sent, or 1 for a signal that comes from a send. */
  sent?: number;
}

/** @internal An entry with the field names of the API. */
export interface WireEntry {
  Kind: StepEntry["kind"] | "stop" | "compensation" | "commit";
  Name: string;
  Time: string;
  Value?: string;
  Error?: string;
  Voided?: string;
  Began?: string;
  By?: string;
  Queue?: string;
  Children?: string[];
  Index?: number;
  MessageId?: string;
  SavedIn?: string;
  OtherNames?: string[];
  Hashes?: string[];
  RepeatedAfter?: number;
  Ends?: "sleep" | "signal" | "call" | "restart";
  Sent?: number;
  Technical?: true;
  ReplayMs?: number;
  Parallel?: true;
  Awaited?: true;
  Meta?: string;
}

/** @internal Leaves out the newer kinds, because programs rely on the list of kinds being complete. */
export function entriesOf(entries: readonly WireEntry[]): StepEntry[] {
  return entries.flatMap((wire) =>
    wire.Kind === "stop" || wire.Kind === "compensation" || wire.Kind === "commit" ? [] : entryOf(wire.Kind, wire),
  );
}

function entryOf(kind: StepEntry["kind"], wire: WireEntry): StepEntry {
  const entry: StepEntry = { kind, name: wire.Name, time: new Date(wire.Time) };
  if (wire.Value) entry.value = untyped(wire.Value);
  if (wire.Error) entry.error = wire.Error;
  if (wire.Voided) entry.voided = new Date(wire.Voided);
  if (wire.Began) entry.began = new Date(wire.Began);
  if (wire.By) entry.by = wire.By;
  if (wire.Queue) entry.queue = wire.Queue;
  if (wire.Children) entry.children = wire.Children;
  if (wire.Index !== undefined) entry.index = wire.Index;
  if (wire.MessageId) entry.id = wire.MessageId;
  if (wire.SavedIn) entry.savedIn = wire.SavedIn;
  if (wire.Sent) entry.sent = wire.Sent;
  return entry;
}
