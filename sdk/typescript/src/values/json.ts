// Finds the values that JSON.stringify and JSON.parse change silently.

import { types } from "node:util";

const maybeHuge = /\d(?:\d{15}|[eE]\+?\d{3})/;
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/** A part of a value that its JSON text has lost. */
export interface Loss {
  name: string;
  /** Otherwise, it gets a warning. */
  isRejected: boolean;
}

/**
 * Is JSON.stringify, but adds to `losses`. It makes one pass, so that toJSON and getters run once.
 * Only the values of steps and signals are strict. In payloads and results, NaN becomes null, as usual in JSON.
 */
export function stringify(value: unknown, losses: Loss[], isStrict: boolean): string | undefined {
  const lose = (name: string, isRejected: boolean) => losses.push({ name, isRejected });
  const objects: object[] = [];
  const text: string | undefined = JSON.stringify(value, function (this: object, key, part) {
    if (typeof part === "number" && !Number.isFinite(part)) lose(String(part), isStrict);
    else if (part === null) {
      const original = Object.getOwnPropertyDescriptor(this, key)?.value;
      if (original && types.isDate(original) && Number.isNaN(original.getTime())) lose("an invalid Date", isStrict);
    } else if (typeof part === "object" && !Array.isArray(part)) objects.push(part);
    return part;
  });
  // Reading the kind of an object can run the user's code, so the text must show a trace of a loss.
  if (!/null|\{\}|\{"0":/.test(text ?? "")) return text;
  for (const part of objects.reverse()) {
    const kind = Object.prototype.toString.call(part).slice(8, -1);
    if (["Object", "Number", "Boolean", "String"].includes(kind)) continue;
    if (types.isPromise(part)) lose("a Promise", true);
    else if (kind === "Response") lose("a Response", isStrict);
    else if (ArrayBuffer.isView(part) || types.isAnyArrayBuffer(part)) lose("binary data", false);
    else if (Object.keys(part).length === 0) {
      if (types.isMap(part) || types.isSet(part)) lose("a Map or Set", isStrict || part.size > 0);
      else lose(`an instance of ${kind}`, false);
    }
  }
  return text;
}

/** Returns the text of each number that gets other digits, by its parsed value. Fractions may be rounded. */
export function changedNumbers(text: string): Map<unknown, string> | undefined {
  if (!maybeHuge.test(text)) return undefined;
  const changed = new Map<unknown, string>();
  for (const [token] of text.matchAll(stringOrNumber)) {
    const number = Number(token);
    const isRounded = !Number.isSafeInteger(number) && /^-?\d+$/.test(token) && String(number) !== token;
    if (isRounded || Math.abs(number) === Infinity) changed.set(number, token);
  }
  return changed.size > 0 ? changed : undefined;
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
