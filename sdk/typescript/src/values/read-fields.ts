// A transform hides from its output which fields the schema has used. So this file watches which ones the schema reads.

import { isObject } from "./declared-fields.js";

interface Reads {
  all: Set<string>;
  /** The fields that the schema has asked for before it has listed all names. Later reads can be those of a mere copy. */
  declared?: Set<string>;
}

export class ReadFields {
  readonly input: unknown;
  readonly #reads = new Map<object, Reads>();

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

  /** Takes an object of `input` or `used`. */
  declares(object: object, name: string): boolean {
    const reads = this.#reads.get(object);
    return (reads?.declared ?? reads?.all)?.has(name) ?? false;
  }

  /** This includes the fields that the schema has copied, and all fields of an object that it has only passed on. */
  mayUse(object: object, name: string): boolean {
    return this.#reads.get(object)?.all.has(name) ?? true;
  }

  #watch(part: unknown): unknown {
    if (part instanceof Map || part instanceof Set) return mapMembers(part, (member) => this.#watch(member));
    if (!isObject(part) && !Array.isArray(part)) return part;
    const reads = () => {
      const own = this.#reads.get(part) ?? { all: new Set() };
      this.#reads.set(part, own);
      return own;
    };
    const note = (name: string | symbol) => {
      const isField = Object.hasOwn(part, name) || !(name in part || name === "then"); // An optional field can be missing.
      if (typeof name === "string" && isField) reads().all.add(name);
    };
    return new Proxy(part, {
      get: (target, name) => {
        note(name);
        return this.#watch(Reflect.get(target, name));
      },
      has: (target, name) => {
        note(name);
        return name in target;
      },
      ownKeys: (target) => {
        reads().declared ??= new Set(reads().all);
        return Reflect.ownKeys(target);
      },
    });
  }

  #prune(part: unknown): unknown {
    if (Array.isArray(part)) return part.map((item) => this.#prune(item));
    if (part instanceof Map || part instanceof Set) return mapMembers(part, (member) => this.#prune(member));
    const reads = isObject(part) && this.#reads.get(part);
    if (!reads) return part;
    const used = Object.entries(part).filter(([name]) => reads.all.has(name));
    const pruned = Object.fromEntries(used.map(([name, field]) => [name, this.#prune(field)]));
    this.#reads.set(pruned, reads);
    return pruned;
  }
}

function mapMembers(members: Map<unknown, unknown> | Set<unknown>, convert: (member: unknown) => unknown): unknown {
  if (members instanceof Set) return new Set([...members].map(convert));
  return new Map([...members].map(([key, value]) => [convert(key), convert(value)]));
}

/** Reports whether a value has an instance that no comparison can see into. It can also keep the input, and read it much later. */
export function hasHiddenFields(part: unknown, seen = new Set<unknown>()): boolean {
  if (typeof part !== "object" || part === null || seen.has(part)) return false;
  seen.add(part);
  if (isObject(part)) return Object.values(part).some((field) => hasHiddenFields(field, seen));
  if (Array.isArray(part) || part instanceof Map || part instanceof Set) return [...part].some((item) => hasHiddenFields(item, seen));
  return !/^\[object (Date|URL|Uint8Array|Temporal\.\w+)\]$/.test(Object.prototype.toString.call(part));
}
