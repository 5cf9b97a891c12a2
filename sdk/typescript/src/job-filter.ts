import { types } from "node:util";
import { checkName, checkOptions } from "./check.js";
import { invalid } from "./errors.js";
import type { JobState } from "./job-handle.js";

/** A job must meet all conditions. One that is empty or undefined is an error, because it would select other customers' jobs. */
export interface JobFilter {
  /** The group of the job, such as its customer. */
  group?: string;
  /** The job has all of these attributes. Those that its queue names in `labels` are found without a scan. */
  attributes?: Record<string, string>;
  /** "open" includes dead jobs, and "finished" is done, cancelled or expired. Without a state, all jobs match. */
  state?: JobState | "open" | "finished";
  /** The beginning of the queue's name, such as "shop." for an App. */
  prefix?: string;
  /** A part of the payload, with the same upper and lower case. */
  text?: string;
  /** The beginning of the newest error. */
  error?: string;
  /** The job was sent at this time or later. */
  sentAfter?: Date;
  /** The job was sent before this time. */
  sentBefore?: Date;
}

/** @internal Returns the query of GET /v1/jobs. */
export function queryOf(given: JobFilter): Record<string, string> {
  checkConditions(given, ["group", "attributes", "state", "prefix", "text", "error", "sentAfter", "sentBefore"]);
  const { group, attributes, state = "any", prefix, text, error, sentAfter, sentBefore } = given;
  const times = { SentAfter: sentAfter, SentBefore: sentBefore };
  const filter = { MessageGroupId: group, Attributes: attributes, State: state, Text: text, Error: error, ...times };
  return { filter: JSON.stringify(filter), ...(prefix && { prefix }) };
}

/** @internal Unlike an option, a condition cannot be undefined. */
export function checkConditions<Given extends JobFilter>(given: Given, known: string[]): Given {
  checkOptions(given, known);
  if (!isRecord(given)) throw invalid(`The conditions must be a plain object with any of: ${known.join(", ")}.`);
  for (const [name, value] of Object.entries(given)) {
    if (name === "attributes") checkAttributes(value);
    else if (!name.startsWith("sent")) checkName(name, value);
    else if (!types.isDate(value) || Number.isNaN(value.getTime())) throw invalid(`${name} must be a valid Date.`);
  }
  return given;
}

function checkAttributes(attributes: object): void {
  const pairs = isRecord(attributes) ? Object.entries(attributes) : [];
  if (pairs.length === 0) throw invalid('attributes must be an object with at least one string, such as { order: "4711" }.');
  for (const [name, value] of pairs) checkName(`Attribute ${name}`, value);
}

/** A Map, a promise or an object with inherited getters would look like no conditions. Under Jest, there are several Object.prototype. */
function isRecord(value: unknown): boolean {
  return typeof value === "object" && value !== null && !Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value);
}
