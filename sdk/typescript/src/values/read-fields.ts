// A transform hides from its output which fields the schema has used. So this file watches which ones the schema reads.

import { isObject } from "./declared-fields.js";

export class ReadFields {
  readonly #input: unknown;
  readonly #names = new Map<object, Set<string>>();

  constructor(input: unknown) {
    this.#input = input;
  }

  /** Give this to the schema. */
  get watched(): unknown {
    return this.#watch(this.#input);
  }

  /** The input without the fields that the schema has not read. An object that it has only passed on stays whole. */
  get used(): unknown {
    return this.#prune(this.#input);
  }

  #watch(part: unknown): unknown {
    if (!isObject(part) && !Array.isArray(part)) return part;
    return new Proxy(part, {
      get: (target, name) => {
        if (typeof name === "string" && Object.hasOwn(target, name))
          this.#names.set(part, (this.#names.get(part) ?? new Set<string>()).add(name));
        return this.#watch(Reflect.get(target, name));
      },
    });
  }

  #prune(part: unknown): unknown {
    if (Array.isArray(part)) return part.map((item) => this.#prune(item));
    const names = isObject(part) && this.#names.get(part);
    if (!names) return part;
    const used = Object.entries(part).filter(([name]) => names.has(name));
    return Object.fromEntries(used.map(([name, field]) => [name, this.#prune(field)]));
  }
}
