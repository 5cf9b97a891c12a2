// Writes a value as plain JSON, and its types as a text beside it.

import { inspect, isDeepStrictEqual, types as kinds } from "node:util";
import { deflateRawSync, inflateRawSync } from "node:zlib";
import { changedNumbers } from "./json.js";
import { gettersField, gettersOf, withLostGetters } from "./lost-getters.js";
import { SuperJSON } from "./superjson.js";
import { isIsoTime, readTemporal, temporalClasses } from "./temporal.js";
import { convertParts, type TypeTree } from "./type-paths.js";

/** A value as the cluster stores it. */
export interface Stored {
  text: string;
  /** The paths and types of the parts that JSON.parse would not return. */
  types?: string | undefined;
  /** Names a part that has no JSON form of its own, such as "a Map". */
  beyondJson?: string | undefined;
}

/** Gets a copy that equals what JSON.parse would return, if `write` has one anyway. */
export type Parsed = { value?: unknown };

const [plainPrefix, packedPrefix] = ["superjson:", "superjson+deflate:"];
const maxPlainTypes = 1000;
const maxUnpackedBytes = 16 << 20;
/** Deeper values take the slow way, which notices a circle. */
const maxQuickDepth = 50;
const errorTypes = [Error, AggregateError, EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];

/** superjson refuses these names, so they get one more $ while it runs. */
const reservedName = /^\$*(__proto__|constructor|prototype)$/;
const escapedName = /(?<=[{,]")\$(?=\$*(__proto__|constructor|prototype)":)/g;

/** superjson needs quadratic time to restore the members of a Set or Map, so it gets marked arrays instead. */
const marks = new WeakMap<object, string>();
const superjson = new SuperJSON();
register("Set", (items: unknown[]) => new Set(items));
register("Map", (pairs: [unknown, unknown][]) => new Map(pairs));
register("bytes", (text: string) => new Uint8Array(Buffer.from(text, "base64")));
register("Buffer", (json: Buffer) => Buffer.from(json));
register("instance", withLostGetters);
for (const name of temporalClasses) register(`Temporal.${name}`, (text: string) => readTemporal(name, text));
register("Error", ({ name, message, ...others }: Error) => {
  const type = errorTypes.find((one) => one.name === name);
  return Object.assign(Reflect.construct(Error, [message], type ?? Error), type ? {} : { name }, others);
});

function register<Json>(name: string, deserialize: (json: Json) => unknown): void {
  const serialize = (part: object) => (kinds.isStringObject(part) ? String(part) : part);
  superjson.registerCustom({ isApplicable: (part: object) => marks.get(part) === name, serialize, deserialize } as never, name);
}

function marked(name: string, part: object): object {
  marks.set(part, name);
  return part;
}

/** Throws if a part of the value would be lost. The text is undefined where that of JSON.stringify is. */
export function write(value: unknown, notesGetters = false, parsed?: Parsed): Stored {
  const reader = new PlainReader(parsed !== undefined);
  const read = reader.read(value, 0);
  if (parsed && reader.isPlain && reader.isExact) parsed.value = read;
  if (reader.isPlain) return { text: JSON.stringify(read) };
  const copier = new Copier(notesGetters);
  const copy = copier.copy(read, "");
  if (copy === undefined) return write(undefined);
  const { json, meta } = superjson.serialize(copy as never);
  const text = JSON.stringify(json).replace(escapedName, "");
  if (!meta?.values) return { text };
  const tree = JSON.stringify(meta.values);
  if (/[".]\$+(__proto__|constructor|prototype)[".]/.test(tree)) {
    throw new LossError("has a Date or a similar value in a field named constructor, prototype or __proto__. Rename that field.");
  }
  const types = tree.length > maxPlainTypes ? packedPrefix + deflateRawSync(tree).toString("base64") : plainPrefix + tree;
  return { text, types, beyondJson: copier.beyondJson };
}

/**
 * Returns undefined if the types are those of another library. After an operator has edited a payload, each type applies where
 * it still fits. `parse` reads such a text, which can have numbers that JavaScript would change.
 */
export function restore({ text, types = "" }: Stored, parse: (text: string) => unknown = parseExactly): unknown {
  if (!types.startsWith("superjson")) return undefined;
  try {
    const tree = types.slice(types.indexOf(":") + 1);
    const isPacked = types.startsWith(packedPrefix);
    const values = JSON.parse(isPacked ? String(inflateRawSync(Buffer.from(tree, "base64"), { maxOutputLength: maxUnpackedBytes })) : tree);
    return restoreWhole(text, values) ?? convertParts(parse(text), values, restorePart);
  } catch {
    return undefined;
  }
}

function parseExactly(text: string): unknown {
  return changedNumbers(text) ? undefined : JSON.parse(text);
}

function withTypes(json: unknown, values: TypeTree): unknown {
  return superjson.deserialize({ json, meta: { values, v: 1 } } as never, { inPlace: true });
}

/** This is the quick way for a text that nobody has edited. */
function restoreWhole(text: string, values: TypeTree): unknown {
  try {
    const value = withTypes(JSON.parse(text), values);
    return write(value, true).text === text ? value : undefined;
  } catch {
    return undefined;
  }
}

/** A type fits if the part has the same JSON with it as without it. Only a time has several texts. */
function restorePart(part: unknown, type: unknown): unknown {
  const value = withTypes(part, [type]);
  if (typeof part === "string" && (kindOf(value).startsWith("Temporal.") || (kinds.isDate(value) && isIsoTime(part)))) return value;
  const [before, after] = [part, value].map((one) => JSON.parse(write([one], true).text));
  return isDeepStrictEqual(before, after) ? value : part;
}

/** Unlike isDeepStrictEqual, it sees private fields that show in the JSON, such as those of Temporal. */
export function isSameValue(a: unknown, b: unknown): boolean {
  if (!isDeepStrictEqual(a, b)) return false;
  try {
    const [textOfA, textOfB] = [write([a]).text, write([b]).text];
    return textOfA === textOfB || isDeepStrictEqual(JSON.parse(textOfA), JSON.parse(textOfB));
  } catch {
    return true; // The output of a schema need not have any JSON.
  }
}

/** Returns a deep copy of a value that is plain JSON. */
export function copyOfPlain(value: unknown): unknown {
  return new PlainReader(false).read(value, 0);
}

/** Finds out whether JSON.stringify loses nothing. It copies what it reads, which is faster than a search for getters. */
class PlainReader {
  isPlain = true;

  /** `isExact` becomes false if JSON leaves out or changes a part of the copy. */
  constructor(public isExact: boolean) {}

  /** Returns an equal value, in which no getter runs a second time. It runs none of the user's proxies and methods. */
  read(part: unknown, depth: number): unknown {
    if (typeof part === "string") return part;
    if (typeof part !== "object") {
      if (typeof part === "number" ? !Number.isFinite(part) : typeof part === "bigint") this.isPlain = false;
      if (typeof part === "number" ? Object.is(part, -0) : typeof part !== "boolean") this.isExact = false;
      return part;
    }
    if (part === null) return part;
    if (depth < maxQuickDepth && !kinds.isProxy(part) && !("toJSON" in part)) {
      if (Array.isArray(part)) return this.#readItems([...part], depth + 1);
      if (part.constructor === Object && !(Symbol.toStringTag in part)) return this.#readFields({ ...part }, depth + 1);
    }
    this.isPlain = false;
    return part;
  }

  #readItems(copy: unknown[], depth: number): unknown[] {
    for (let i = 0; i < copy.length && this.isPlain; i++) {
      const item = this.read(copy[i], depth);
      if (item === undefined) this.isPlain = false;
      if (item !== copy[i]) copy[i] = item;
    }
    return copy;
  }

  #readFields(copy: Record<string, unknown>, depth: number): object {
    this.isExact &&= Object.getOwnPropertySymbols(copy).length === 0;
    for (const name in copy) {
      const field = copy[name];
      if (typeof field === "string") continue;
      const read = this.read(field, depth);
      if (read !== field) copy[name] = read;
      if (!this.isPlain) break;
    }
    return copy;
  }
}

/** Its message continues a sentence that begins with the name of the value. */
export class LossError extends Error {}

function lose(name: string, advice = ", which JSON does not have. Use null, a string or a plain object."): never {
  throw new LossError(`contains ${name}${advice}`);
}

/** Reads a value once, by the rules of JSON.stringify. superjson would neither call toJSON nor look into the instances of classes. */
class Copier {
  beyondJson: string | undefined;
  readonly #parents = new Set<object>();

  constructor(readonly notesGetters: boolean) {}

  copy(part: unknown, name: string): unknown {
    const { toJSON } = Object(part);
    if (typeof toJSON !== "function") return this.#copyJson(part);
    if (Buffer.isBuffer(part)) return marked("Buffer", part.toJSON());
    const json = toJSON.call(part, name);
    if (part instanceof URL) return new URL(part);
    if (typeof json === "string" && kindOf(part).startsWith("Temporal.")) return marked(kindOf(part), Object(json));
    if (!kinds.isDate(part)) return this.#copyJson(json);
    const date = new Date(+part);
    if (Number.isNaN(+date)) lose("an invalid Date");
    return date.toJSON() === json ? date : this.#copyJson(json);
  }

  #copyJson(part: unknown): unknown {
    if (typeof part === "number") return Number.isFinite(part) ? part + 0 : lose(String(part)); // the sum turns -0 into 0
    if (typeof part === "bigint") this.beyondJson = "a BigInt";
    if (typeof part === "function" || typeof part === "symbol") return undefined;
    if (typeof part !== "object" || part === null) return part;
    if (this.#parents.has(part)) lose("itself, in a circular structure", ". Pass only the fields that the reader needs.");
    this.#parents.add(part);
    try {
      return this.#copyObject(part);
    } finally {
      this.#parents.delete(part);
    }
  }

  /** A cause can be anything, such as a Response. Its text is better than the loss of the whole value. */
  #copyCause(cause: unknown): unknown {
    try {
      return this.copy(cause, "cause");
    } catch {
      return inspect(cause, { depth: 0 });
    }
  }

  #copyObject(part: object): unknown {
    const copyItems = (items: Iterable<unknown>) => Array.from(items, (item, index) => this.copy(item, String(index)));
    if (Array.isArray(part)) return copyItems(part);
    const kind = kindOf(part);
    if (["Number", "Boolean", "String"].includes(kind)) return this.#copyJson(part.valueOf());
    if (kind === "Promise") lose("a Promise", ". Add await, or await Promise.all for a list.");
    if (kind === "Response") lose("a Response", ". Use its status, or await its json() or text().");
    if (kind === "Map" || kind === "Set" || kinds.isTypedArray(part)) {
      this.beyondJson = `a ${kind}`;
      if (kinds.isUint8Array(part)) return marked("bytes", Object(Buffer.from(part).toString("base64")));
      return kinds.isTypedArray(part) ? part : marked(kind, copyItems(part as Iterable<unknown>));
    }
    const isError = kind === "Error" || kind === "DOMException";
    const names = isError ? [...new Set(["name", "message", ...Object.keys(part), "cause", "errors"])] : Object.keys(part);
    if (kind !== "Object" && names.length === 0) lose(`an instance of ${kind}`);
    const copy: Record<string, unknown> = {};
    for (const name of names) {
      const field = isError && name === "cause" ? this.#copyCause(part[name as never]) : this.copy(part[name as never], name);
      if (field !== undefined) copy[reservedName.test(name) ? `$${name}` : name] = field;
    }
    if (isError) return marked("Error", copy);
    const getters = this.notesGetters ? gettersOf(part) : [];
    return getters.length > 0 ? marked("instance", { ...copy, [gettersField]: getters }) : copy;
  }
}

/** A proxy may take only strings as names, so it is not asked for its Symbol.toStringTag. */
function kindOf(part: unknown): string {
  if (!kinds.isProxy(part)) return Object.prototype.toString.call(part).slice(8, -1);
  if (part instanceof Map) return "Map";
  return part instanceof Set ? "Set" : "Object";
}
