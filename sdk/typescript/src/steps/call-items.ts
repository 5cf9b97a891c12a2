// Checks the items of a call, and matches them with those of the run that has made the call.

import { createHash } from "node:crypto";
import { invalid } from "../errors.js";
import type { Message, SendOptions } from "../message.js";
import { maxOutgoing } from "../outgoing.js";
import type { Codec } from "../values/codec.js";
import { fewerChildren } from "./entries.js";
import type { WireEntry } from "./step-entry.js";

type Items = Iterable<Message<unknown>>;

export interface Match {
  /** For each item, its index in the stored call. Without it, results go by position. */
  order?: number[];
  /** How the list has changed, with advice. */
  change?: string;
  /** A known item would get the result of another one. */
  isShifted?: boolean;
  /** What is harmless in some programs, and repeats or loses work in others. */
  risk?: keyof typeof risks;
}

const advice = "Each run must give the same items, so save the list in a step.";

export const risks = {
  call_order:
    "It has its items in another order than in an earlier run, and its results follow the new order. " +
    "A step that is named by position can then repeat or skip an item, so sort the items.",
  call_iterator:
    "Each run reads its iterator, which has yielded other items than those that were sent. " +
    "They are dropped, so if reading them has an effect, make the list in a step.",
  call_items_changed:
    "None of its items equals one that was sent, and its results go by position. " +
    "That is harmless if only a time or a signature differs. Otherwise, save the list in a step.",
};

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

export function matchItems({ Children, Hashes = [] }: WireEntry, children: Items, payload: Codec): Match {
  const items = unlessThrown(() => [...children]);
  if (!items || !Children) return {};
  const hasSameCount = items.length === Children.length;
  const isIterator = "next" in Object(children);
  if (hasSameCount && items.length === 1 && !isIterator) return {};
  const plain = payload.withoutSchema(); // a schema never changes the text
  const hashAll = () => items.map(({ data }) => hashOf(plain.encode(data) as string));
  const hashes = Hashes.length > 0 ? unlessThrown(hashAll) : undefined;
  const order = hasSameCount && hashes && orderOf(hashes, Hashes);
  if (order) return order.some((index, i) => index !== i) ? { order, risk: "call_order" } : { order };

  const shifted = hashes ? firstShifted(hashes, Hashes) : -1;
  const isShifted = shifted >= 0;
  if (hasSameCount && !isShifted) {
    if (!hashes) return {};
    if (isIterator) return { risk: "call_iterator" };
    return hashes.some((hash, i) => hash === Hashes[i]) ? {} : { risk: "call_items_changed" };
  }
  const what = hasSameCount
    ? `Its list has changed, and item ${shifted} had another position when the call was made.`
    : `It has ${items.length} items, but had ${Children.length} when the call was made.`;
  return { change: `${what} ${advice}`, isShifted };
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
