// Finds mistakes at the declaration, also for callers without a type checker.

import { inspect } from "node:util";
import { checkOptions, checkZone } from "../check.js";
import { invalid } from "../errors.js";
import { isModule, moduleUrl } from "../module.js";
import type { Schema } from "../values/schema.js";
import type { JobOptions } from "./options.js";

const isText = (value: unknown) => typeof value === "string" && value !== "";
const isNamed = (value: unknown) => isText(value) || isText(Object(value).name);
const isTexts = (value: unknown) => typeof value === "object" && Object.values(value ?? [0]).every((one) => typeof one === "string");
const switches = "fifo interruptible freshAttempts deduplicateContent deduplicatePerGroup keepSlot byGroup reload prune";
const kinds: [options: string, expected: string, fits: (value: unknown) => boolean][] = [
  [switches, "true or false", (value) => typeof value === "boolean"],
  ["key group", "a function of the payload", (value) => typeof value === "function"],
  ["cron timeZone", "a string", isText],
  ["ifExists", "once, ignore, replace, update or signal", (value) => /^(once|ignore|replace|update|signal)$/.test(`${value}`)],
  ["on only", "an array of declarations or names", (value) => Array.isArray(value) && value.every(isNamed)],
  ["labels", "an array of attribute names", (value) => Array.isArray(value) && value.every(isText)],
  ["onDead", "a job from app.job or app.remote", (value) => ["job", "remote"].includes(Object(value).kind)],
  [
    "limitedBy",
    "a limiter from app.limiter, or its full name",
    (value) => typeof value === "string" || (isNamed(value) && !Object(value).kind),
  ],
  ["deadLetterQueue", "a queue or its name", (value) => value === "" || isNamed(value)],
  ["lifespan", "a function or a module", (value) => typeof value === "function" || (isModule(value) && Boolean(moduleUrl(value)))],
  ["client", "a Client", (value) => typeof Object(value).queue === "function"],
  ["payload result", "a Standard Schema, such as one of Zod", (value) => "~standard" in Object(value)],
  ["tags sqsAttributes", "an object of strings", isTexts],
  ["debounce timeLimit importTimeout jobsPerProcess", "a number above 0", (value) => typeof value === "number" && value > 0],
];
const count = ["", "a whole number from 0", (value: unknown) => Number.isInteger(value) && Number(value) >= 0] as const;

/** Checks names and types, and drops what is undefined. The caller checks the values of `others`. */
export function checked<T extends object>(owner: string, options: T, known: string[], others: string[] = []): T {
  const all = [...known, ...others];
  if (typeof options !== "object" || options === null) checkOptions(options, all);
  const given = Object.entries(options).filter(([name, value]) => {
    if (!all.includes(name)) throw invalid(`${owner} has no option ${name}. ${suggest(name, all)}`);
    const [, expected, fits] = kinds.find(([names]) => names.split(" ").includes(name)) ?? count;
    if (value === undefined || others.includes(name) || fits(value)) return value !== undefined;
    throw invalid(`${owner}: ${name} must be ${expected}, but is ${inspect(value, { depth: 0 })}.`);
  });
  return Object.fromEntries(given) as T;
}

/** Names the known word that shares most pairs of letters with a wrong one, or lists them all. */
export function suggest(wrong: string, known: string[]): string {
  const pairsOf = (word: string) => [...`${word} `].map((letter, i) => `${word[i - 1]}${letter}`.toLowerCase());
  const pairs = new Set(pairsOf(wrong));
  const score = (word: string) => pairsOf(word).filter((pair) => pairs.has(pair)).length / (word.length + 1 + pairs.size);
  const [best = ""] = known.toSorted((a, b) => score(b) - score(a));
  return score(best) >= 0.3 ? `Did you mean ${best}?` : `Use any of: ${known.join(", ")}.`;
}

/** Only a full name has dots, so that a short name is never mistaken for one. */
export function checkQueueName(name: string, isFull = false): string {
  if (typeof name === "string" && /^[\w-][\w.-]{0,79}$/.test(name) && (isFull || !name.includes("."))) return name;
  const rule = 'Use ASCII letters, digits, "-" and "_", up to 80 with the name of the App.';
  throw invalid(`The name ${inspect(name)} is not valid. ${rule}`);
}

/** Rejects options of a job that contradict each other. */
export function checkTogether(name: string, options: JobOptions): void {
  const { key, ifExists, debounce, group, on, cron, timeZone, fifo } = options;
  const choices =
    '"once" runs a key once in a day, "ignore" drops a send while a job with the key is open, ' + 'and "replace" runs the newest payload';
  const replaces = debounce || ifExists === "replace" || ifExists === "update";
  const rules: [isBroken: unknown, text: string][] = [
    [on?.length && (key || group || debounce), "on excludes key, group and debounce. app.topic takes key and group"],
    [key && !ifExists && !debounce, `key needs debounce or ifExists: ${choices}`],
    [!key && (ifExists || debounce), "ifExists and debounce need a key, such as key: (data) => data.id"],
    [debounce && ifExists, 'debounce already means ifExists: "replace". Remove one of them'],
    [cron && (key || group || fifo), "cron excludes key, group and fifo. Its runs do not overlap anyway"],
    [timeZone && !cron, "timeZone needs cron"],
    [options.onDead && options.deadLetterQueue, "onDead excludes deadLetterQueue. Remove one of them"],
    [fifo && replaces, "a FIFO queue cannot replace or debounce jobs. Use maxLeasedPerGroup: 1 instead of fifo"],
    [!fifo && (options.deduplicateContent || options.deduplicatePerGroup), "deduplicateContent and deduplicatePerGroup need fifo"],
    [cron && options.payload && rejectsNull(options.payload), "cron sends no payload. Remove the schema, or let it accept null"],
  ];
  for (const [isBroken, text] of rules) if (isBroken) throw invalid(`${name}: ${text}.`);
  checkZone(cron, timeZone);
}

function rejectsNull(schema: Schema): boolean {
  return Boolean(Object(schema["~standard"].validate(null)).issues);
}
