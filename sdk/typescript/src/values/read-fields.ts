// A transform hides from its output which fields the schema has used. So this file watches which ones the schema reads.

import { isObject } from "./declared-fields.js";

export class ReadFields {
  readonly input: unknown;
  readonly #names = new Map<object, Set<string>>();

  constructor(input: unknown) {
    this.input = input;
  }

  /** Give this to the schema. */
  get watched(): unknown {
    return this.#watch(this.input);
  }

  /** The input without the fields that the schema has not read. An object that it has only passed on stays whole. */
  get used(): unknown {
    return this.#prune(this.input);
  }

  has(object: object, name: string): boolean {
    return this.#names.get(object)?.has(name) ?? false;
  }

  #watch(part: unknown): unknown {
    if (part instanceof Map) return new Map([...part].map(([key, value]) => [key, this.#watch(value)]));
    if (part instanceof Set) return new Set([...part].map((item) => this.#watch(item)));
    if (!isObject(part) && !Array.isArray(part)) return part;
    return new Proxy(part, {
      get: (target, name) => {
        const isField = Object.hasOwn(target, name) || !(name in target || name === "then"); // An optional field can be missing.
        if (typeof name === "string" && isField) this.#names.set(part, (this.#names.get(part) ?? new Set<string>()).add(name));
        return this.#watch(Reflect.get(target, name));
      },
    });
  }

  #prune(part: unknown): unknown {
    if (Array.isArray(part)) return part.map((item) => this.#prune(item));
    if (part instanceof Map) return new Map([...part].map(([key, value]) => [key, this.#prune(value)]));
    if (part instanceof Set) return new Set([...part].map((item) => this.#prune(item)));
    const names = isObject(part) && this.#names.get(part);
    if (!names) return part;
    const used = Object.entries(part).filter(([name]) => names.has(name));
    return Object.fromEntries(used.map(([name, field]) => [name, this.#prune(field)]));
  }
}

/** Reports whether a value has an instance of the user's class. That can keep the input in a private field, and read it much later. */
export function hasOwnInstance(part: unknown, seen = new Set<unknown>()): boolean {
  if (typeof part !== "object" || part === null || seen.has(part)) return false;
  seen.add(part);
  if (isObject(part)) return Object.values(part).some((field) => hasOwnInstance(field, seen));
  if (Array.isArray(part) || part instanceof Map || part instanceof Set) return [...part].some((item) => hasOwnInstance(item, seen));
  return Object.prototype.toString.call(part) === "[object Object]";
}
