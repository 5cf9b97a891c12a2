// Finds the numbers that JSON.parse changes silently.

/** It looks only at the start of a value, because long fractions and IDs in strings are common. */
const maybeHuge = /(?:^|[\s,:[])-?(?:\d{16}|\d+(?:\.\d+)?[eE]\+?\d{3})/;
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.e+-]*/gi;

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
  for (const parts: object[] = [top]; parts.length > 0;) {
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
