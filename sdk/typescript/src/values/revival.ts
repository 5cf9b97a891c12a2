// Results, signals and the payloads of other languages are JSON without types. A schema that wants a Date
// rejects its text, and names the place. So each such place gets its next possible meaning, until the schema agrees.

import { type Issue, namesOf } from "./schema.js";
import { asTemporal, isIsoTime } from "./temporal.js";

const asDate = (json: unknown) => (typeof json === "string" && isIsoTime(json) ? new Date(json) : json);
const asBigInt = (json: unknown) => (typeof json === "string" && /^-?\d+$/.test(json) ? BigInt(json) : json);
const asBoth = (json: unknown) => asBigInt(asDate(json));
const kindOf = (value: unknown) => Object.prototype.toString.call(value);
const partOf = (value: unknown, path: string[]) => path.reduce((part, name) => Object(part)[name], value);

/** A schema need not name a place inside a Set, a Map or a union, so their members are converted all at once. */
function* meaningsOf(json: unknown): Generator<unknown> {
  if (typeof json === "string") {
    if (asBoth(json) !== json) yield asBoth(json);
    const temporal = asTemporal(json);
    if (temporal !== json) yield temporal;
    const bytes = Buffer.from(json, "base64");
    if (bytes.toString("base64") === json) yield new Uint8Array(bytes);
    if (URL.canParse(json)) yield new URL(json);
  }
  if (typeof json !== "object" || json === null) return;
  if ("type" in json && json.type === "Buffer" && "data" in json && Array.isArray(json.data)) yield Buffer.from(json.data);
  for (const convert of [(part: unknown) => part, asDate, asBigInt, asBoth, asTemporal]) {
    const copy = JSON.parse(JSON.stringify(json), (_, part) => convert(part));
    if (Array.isArray(copy)) yield new Set(copy);
    if (Array.isArray(copy) && copy.every((pair) => Array.isArray(pair) && pair.length === 2)) yield new Map(copy);
    yield copy;
  }
}

/** Copies the arrays and plain objects. It reads no getter, because that of a changed number throws. */
function copyOf(part: unknown): unknown {
  if (!Array.isArray(part) && kindOf(part) !== "[object Object]") return part;
  const fields = Object.getOwnPropertyDescriptors(part);
  for (const field of Object.values(fields)) {
    if ("value" in field) field.value = copyOf(field.value);
  }
  return Object.defineProperties(Array.isArray(part) ? [] : {}, fields);
}

export class Revival {
  readonly #top: { value: unknown };
  readonly #places = new Map<string, { path: string[]; meanings: Iterator<unknown> }>();

  constructor(json: unknown) {
    this.#top = { value: json };
  }

  /** Each read gives a copy, because a schema can change its input in place. */
  get value(): unknown {
    return copyOf(this.#top.value);
  }

  /** Changes each place that has an issue. Returns false if one has no further meaning. */
  advance(issues: readonly Issue[]): boolean {
    for (const { path, meanings } of new Set(issues.map((issue) => this.#placeOf(["value", ...namesOf(issue)])))) {
      const { done, value } = meanings.next();
      if (done) return false;
      Object(partOf(this.#top, path.slice(0, -1)))[path.at(-1) as string] = value;
    }
    return issues.length > 0;
  }

  /** A lenient schema takes a Date for an object without fields. Then the output has no Date, and the input was simply wrong. */
  isConfirmedBy(output: unknown): boolean {
    return [...this.#places.values()].every(({ path }) => kindOf(partOf({ value: output }, path)) === kindOf(partOf(this.#top, path)));
  }

  #placeOf(path: string[]) {
    const ids = path.map((_, index) => JSON.stringify(path.slice(0, index + 1)));
    const id = ids.find((one) => this.#places.has(one)) ?? JSON.stringify(path);
    const place = this.#places.get(id) ?? { path, meanings: meaningsOf(partOf(this.#top, path)) };
    this.#places.set(id, place);
    return place;
  }
}
