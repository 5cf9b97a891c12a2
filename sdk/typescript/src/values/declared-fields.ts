// The cluster stores the input of a schema, and readers get its output. This file lets the input
// follow the output where they differ in their fields.

import { inspect } from "node:util";

type Fields = Record<string, unknown>;

interface Rules {
  /** Selects the fields to keep although the output lacks them. */
  keeps: (object: object, name: string) => boolean;
  /** Selects the fields of the output to add. */
  fills: (value: unknown) => boolean;
  /** The merge sets this if the output lacks a field, or if it cannot follow a part of the input into the output. */
  mayLackFields?: boolean;
}

export function isObject(value: unknown): value is Fields {
  return typeof value === "object" && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}

const hasFields = (value: unknown): boolean => isObject(value) || (Array.isArray(value) && value.some(hasFields));

/** Two runs of a schema can read the same time from the clock, so they cannot prove that such a default is constant. */
const mayBeTime = (value: unknown) => /\d{10}|\d{4}-\d\d-\d\d|Temporal\./.test(inspect(value, { depth: 8 }));

const all = () => true;

/**
 * Returns what could be stored instead of the input, best first: with the defaults that another run would not repeat.
 * A transform can look like a default, so the caller must check that a choice gives the same output.
 */
export function choicesFor(input: unknown, output: unknown): unknown[] {
  return [mayBeTime, all].map((fills) => merge(input, output, { keeps: all, fills }));
}

/** Returns the input without the fields that the output lacks, except those that `keeps` selects. */
export function withFieldsOf(output: unknown, input: unknown, keeps: Rules["keeps"]): unknown {
  return merge(input, output, { keeps, fills: () => false });
}

/** Reports whether the output has the fields of the input, or only adds some. Without `drops`, missing fields do not count. */
export function compareFields(input: unknown, output: unknown, drops: boolean): "same" | "more" | "other" {
  const rules: Rules = { keeps: all, fills: all };
  const merged = merge(input, output, rules);
  if (drops && rules.mayLackFields) return "other";
  return merged === input ? "same" : "more";
}

/** Copies only the parts that change. */
function merge(input: unknown, output: unknown, rules: Rules): unknown {
  if (input === output || typeof input !== "object") return input;
  if (Array.isArray(input) && Array.isArray(output)) {
    let items = input;
    rules.mayLackFields ||= input.length !== output.length && hasFields(input);
    for (let i = 0; i < input.length; i++) {
      const item = merge(input[i], output[i], rules);
      if (item === input[i]) continue;
      if (items === input) items = [...input];
      items[i] = item;
    }
    return items;
  }
  if (isObject(input) && isObject(output)) return mergeFields(input, output, rules);
  rules.mayLackFields ||= hasFields(input);
  if (!(input instanceof Map && output instanceof Map) && !(input instanceof Set && output instanceof Set)) return input;
  const members = [...input];
  const merged = merge(members, [...output], rules);
  return merged === members ? input : Reflect.construct(input.constructor, [merged]);
}

function mergeFields(input: Fields, output: Fields, rules: Rules): Fields {
  let copy: Fields | undefined;
  let count = 0;
  for (const name in input) {
    const given = input[name];
    const read = output[name];
    const isKept = given === read || Object.hasOwn(output, name);
    const field = isKept ? merge(given, read, rules) : rules.keeps(input, name) ? given : undefined;
    if (isKept) count++;
    else rules.mayLackFields = true;
    if (field === given) continue;
    copy ??= { ...input };
    if (isKept) copy[name] = field;
    else delete copy[name];
  }
  if (Object.keys(output).length === count) return copy ?? input;
  const added = Object.entries(output).filter(([name, value]) => !Object.hasOwn(input, name) && rules.fills(value));
  return added.length > 0 ? { ...(copy ?? input), ...Object.fromEntries(added) } : (copy ?? input);
}
