// Finds the values that JSON.stringify and JSON.parse change silently.

import { types } from "node:util";
import { isStrict as isStrictMode } from "../mistakes.js";

const maybeHuge = /\d(?:\d{15}|[eE]\+?\d{3})/;
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;
const emptyObject = /(?<![^:,[])\{\}/g;
// In a for-in loop, these are much faster than Object.hasOwn and getOwnPropertyDescriptor.
const { hasOwnProperty: hasOwn, __lookupGetter__: getterOf } = Object(Object.prototype);

/** A part of a value that its JSON text has lost. */
export interface Loss {
  name: string;
  /** Otherwise, it gets a warning. */
  isRejected: boolean;
}

/**
 * Only the values of steps and signals are strict. In payloads and results, NaN becomes null, as usual in JSON.
 *
 * Getters, proxies and toJSON are the user's code. Outside strict mode, they run again only if the
 * rest of the value does not explain each {} in the text, which can be a Map without its entries.
 */
export function lostInText(value: unknown, text: string, isStrict: boolean): Loss[] {
  if (!text.includes("null") && !text.includes("{}") && !text.includes('{"0":')) return [];
  const plain = new Search(isStrict, false).run(value);
  if (!plain.hasSkipped) return plain.losses;
  const isExplained = plain.emptyObjects >= (text.match(emptyObject)?.length ?? 0);
  if (isExplained && !isStrictMode()) return plain.losses;
  return new Search(isStrict, true).run(value).losses;
}

class Search {
  readonly losses: Loss[] = [];
  emptyObjects = 0;
  hasSkipped = false;

  constructor(
    readonly isStrict: boolean,
    readonly runsUserCode: boolean,
  ) {}

  run(value: unknown): this {
    try {
      this.#visit(value);
    } catch {
      // An error of the user's code must not fail a value that JSON.stringify has accepted.
    }
    return this;
  }

  #visit(part: unknown, isFromToJSON = false): void {
    if (typeof part === "number" && !Number.isFinite(part)) this.#lose(String(part), this.isStrict);
    if (typeof part !== "object" || part === null || this.#skips(types.isProxy(part))) return;
    const { toJSON } = part as { toJSON?: unknown };
    if (typeof toJSON !== "function" || isFromToJSON) {
      if (Array.isArray(part)) for (let i = 0; i < part.length; i++) this.#visit(part[i]);
      else this.#visitFields(part as Record<string, unknown>);
    } else if (types.isDate(part)) {
      if (Number.isNaN(part.getTime())) this.#lose("an invalid Date", this.isStrict);
    } else if (!this.#skips(true)) this.#visit(toJSON.call(part, ""), true);
  }

  #visitFields(part: Record<string, unknown>): void {
    let isEmpty = true;
    for (const key in part) {
      if (!hasOwn.call(part, key)) continue;
      isEmpty = false;
      if (!this.#skips(getterOf.call(part, key))) this.#visit(part[key]);
    }
    if (isEmpty) this.emptyObjects++;
    if (Object.getPrototypeOf(part) !== Object.prototype) this.#checkKind(part, isEmpty);
  }

  #checkKind(part: object, isEmpty: boolean): void {
    const kind = Object.prototype.toString.call(part).slice(8, -1);
    if (["Object", "Number", "Boolean", "String"].includes(kind)) return;
    const isBinary = ArrayBuffer.isView(part) || types.isAnyArrayBuffer(part);
    const isMapOrSet = types.isMap(part) || types.isSet(part);
    if (types.isPromise(part)) this.#lose("a Promise", true);
    else if (kind === "Response") this.#lose("a Response", this.isStrict);
    else if (isBinary) this.#lose("binary data", false);
    else if (!isEmpty) return;
    else if (isMapOrSet) this.#lose("a Map or Set", this.isStrict || part.size > 0);
    else this.#lose(`an instance of ${kind}`, false);
  }

  #skips(isUserCode: unknown): boolean {
    if (!isUserCode || this.runsUserCode) return false;
    this.hasSkipped = true;
    return true;
  }

  #lose(name: string, isRejected: boolean): void {
    this.losses.push({ name, isRejected });
  }
}

/** Returns the text of each number that gets other digits, by its parsed value. Fractions may be rounded. */
export function changedNumbers(text: string): Map<unknown, string> | undefined {
  if (!maybeHuge.test(text)) return undefined;
  const changed = new Map<unknown, string>();
  for (const [token] of text.matchAll(stringOrNumber)) {
    if (isChangedNumber(token)) changed.set(Number(token), token);
  }
  return changed.size > 0 ? changed : undefined;
}

/** Turns each number of a JSON text that would get other digits into a string. */
export function quoteChangedNumbers(text: string): string {
  return maybeHuge.test(text) ? text.replace(stringOrNumber, (token) => (isChangedNumber(token) ? `"${token}"` : token)) : text;
}

function isChangedNumber(token: string): boolean {
  const number = Number(token);
  const isRounded = !Number.isSafeInteger(number) && /^-?\d+$/.test(token) && String(number) !== token;
  return isRounded || Math.abs(number) === Infinity;
}

/** Makes each changed number throw when it is read. Programs that ignore such a field still work. */
export function guardNumbers(value: unknown, changed: Map<unknown, string>, fail: (text: string) => never): unknown {
  const top = { value };
  for (const parts: object[] = [top]; parts.length > 0; ) {
    const part = parts.pop() as object;
    for (const [key, member] of Object.entries(part)) {
      if (typeof member === "object" && member !== null) parts.push(member);
      const text = changed.get(member);
      if (!text) continue;
      const set = (value: unknown) => Object.defineProperty(part, key, { value, writable: true });
      Object.defineProperty(part, key, { get: () => fail(text), set });
    }
  }
  return top.value;
}

/** Parses a text whose queue may not use JSON. */
export function untyped(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}
