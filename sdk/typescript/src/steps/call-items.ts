// Checks the items of a call, and matches them with those of the run that has made the call.

import { createHash } from "node:crypto";
import { invalid } from "../errors.js";
import type { Message, SendOptions } from "../message.js";
import { maxOutgoing } from "../outgoing.js";
import type { Codec } from "../values/codec.js";
import { untyped } from "../values/json.js";
import type { Stored } from "../values/types.js";
import { fewerChildren } from "./entries.js";
import type { WireEntry } from "./step-entry.js";

type Items = Iterable<Message<unknown>>;

export interface Match {
  /** For each item, its index in the stored call. Without it, results go by position. */
  order?: number[];
  /** Why an item could get the result of another one, with advice. */
  change?: string;
}

const advice = "Each run must give the same items, so save the list in a step.";
const maxColumns = 32;

export function checkChildren(children: Items, options: SendOptions, freeEntries: number): Message<unknown>[] {
  const all = Symbol.iterator in Object(children) ? [...children] : [undefined];
  if (all.length > maxOutgoing) {
    const needed = all.length + Math.ceil(all.length / maxOutgoing);
    const remedy =
      needed <= freeEntries
        ? "Split it into several calls."
        : `Several calls would need ${needed} entries, and the job has room for ${freeEntries}. ${fewerChildren}`;
    throw invalid(`It has ${all.length} children, and the limit is ${maxOutgoing}. ${remedy}`);
  }
  return all.map((child) => {
    if (!child || !("data" in Object(child)))
      throw invalid("callMany takes objects with the field data, such as [{ data: 1 }, { data: 2 }].");
    const message = { ...options, ...child };
    if (message.key != null || message.ifExists != null) throw invalid("A child is sent exactly once, so it has no key and no ifExists.");
    return message;
  });
}

/** Returns what a node stores for a child with this payload. */
export function hashOf(body: string): string {
  return createHash("sha256").update(body).digest("hex").slice(0, 16);
}

/** `ends` are the records of the children that are not void. So the items that a retry repeats may differ. */
export function matchItems(call: WireEntry, ends: WireEntry[], children: Items, payload: Codec): Match {
  const { Meta = "" } = call;
  const Hashes = unlessThrown<string[]>(() => [...JSON.parse(Meta).items]) ?? call.Hashes ?? [];
  const bodies = bodiesOf(children, payload);
  if (!bodies?.length || Hashes.length === 0) return {};
  const hashes = bodies.map(hashOf);
  const hasSameCount = hashes.length === Hashes.length;
  const order = hasSameCount && orderOf(hashes, Hashes);
  if (order) return { order };
  const shifted = firstShifted(hashes, Hashes);
  if (shifted >= 0) return { change: `Its list has changed, and item ${shifted} had another position when the call was made. ${advice}` };

  const recorded = unlessThrown(() => new Set<unknown>([...JSON.parse(Meta).columns]));
  const hasResults = ends.some(({ Value }) => Value && Value !== "null");
  const hasChanged = !hasSameCount || ends.some(({ Index = 0 }) => hashes[Index] !== Hashes[Index]);
  if (!recorded || !hasResults || !hasChanged || columnsOf(bodies).some((one) => recorded.has(one))) return {};
  return { change: `Its items have changed since the call was made, so they would get the results of others. ${advice}` };
}

/** Returns the field Meta of callMany. A schema can change the bodies, and then the node has other hashes than the items. */
export function metaOf(children: Items, payload: Codec): string | undefined {
  const bodies = bodiesOf(children, payload);
  const items = payload.hasSchema ? bodies?.map(hashOf) : undefined;
  return bodies && JSON.stringify({ columns: columnsOf(bodies).slice(0, maxColumns), items });
}

function bodiesOf(children: Items, payload: Codec): string[] | undefined {
  const plain = payload.withoutSchema(); // the items count as they are given
  return unlessThrown(() => Array.from(children, ({ data }) => (plain.encode(data) as Stored).text));
}

/**
 * Returns a digest of the whole list, and one of each field that tells the items apart, with the shortest paths first.
 * So if the IDs of [{ id: 1, at: 17 }, { id: 2, at: 17 }] stay, a replay recognizes the items despite their new times.
 */
function columnsOf(bodies: string[]): string[] {
  const columns = new Map<string, unknown[]>();
  const visit = (value: unknown, path: string): void => {
    if (value && typeof value === "object") for (const [key, inner] of Object.entries(value)) visit(inner, `${path}/${key}`);
    else if (columns.has(path)) columns.get(path)?.push(value);
    else columns.set(path, [value]);
  };
  for (const body of bodies) visit(untyped(body), "");
  const telling = [...columns].filter(([, values]) => new Set(values).size === bodies.length).sort(([a], [b]) => a.length - b.length);
  return [bodies, ...telling].map((one) => hashOf(JSON.stringify(one)));
}

/** Returns the stored index of each hash, if all have one. Equal hashes keep their order. */
function orderOf(hashes: string[], stored: string[]): number[] | undefined {
  const indexes = new Map(stored.map((hash): [string, number[]] => [hash, []]));
  for (const [index, hash] of stored.entries()) indexes.get(hash)?.push(index);
  const order = hashes.map((hash) => indexes.get(hash)?.shift() ?? -1);
  return order.includes(-1) ? undefined : order;
}

/** Returns the index of a known item that has moved, or -1. A copy that was only appended has not. */
function firstShifted(hashes: string[], stored: string[]): number {
  const displaced = stored.filter((hash, i) => hash !== hashes[i]);
  return hashes.findIndex((hash, i) => hash !== stored[i] && (i < stored.length ? stored : displaced).includes(hash));
}

/** A finished call has its results even if the source of its items is gone by now. */
function unlessThrown<T>(compute: () => T): T | undefined {
  try {
    return compute();
  } catch {
    return undefined;
  }
}
