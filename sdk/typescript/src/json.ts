// Finds the values that JSON.stringify and JSON.parse change silently.

import { types } from "node:util";

const maybeHuge = /\d(?:\d{15}|[eE]\+?\d{3})/;
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

/** Returns the name of a part of the value that its JSON text has lost. Payloads and results are not strict, as in version 0.3. */
export function lostInText(value: unknown, text: string, isStrict: boolean): string | undefined {
  if (!text.includes("null") && !text.includes("{}")) return undefined;
  for (const parts = [value]; parts.length > 0; ) {
    let part = parts.pop();
    if (typeof part === "object" && part !== null && "toJSON" in part && typeof part.toJSON === "function") {
      if (types.isDate(part) && Number.isNaN(part.getTime())) return "an invalid Date";
      part = part.toJSON("");
    }
    if (typeof part === "number" && !Number.isFinite(part)) return String(part);
    if (typeof part !== "object" || part === null) continue;
    if (types.isPromise(part)) return "a Promise";
    const members = Array.isArray(part) ? part : Object.values(part);
    if (members.length === 0 && (types.isMap(part) || types.isSet(part)) && (isStrict || part.size > 0)) return "a Map or Set";
    if (isStrict && Object(part)[Symbol.toStringTag] === "Response") return "a Response";
    for (const member of members) parts.push(member);
  }
  return undefined;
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
