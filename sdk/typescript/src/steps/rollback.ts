// The options onRollback and commit. The cluster has their rules, so a run only reports them.

import { checkSwitch } from "../check.js";
import { invalid } from "../errors.js";
import { type Destination, destinationOf, fitTogether, toOutgoing } from "../outgoing.js";
import type { RollbackFields } from "../run-protocol.js";
import type { Trace } from "../trace.js";
import type { Codec } from "../values/codec.js";
import type { Entries } from "./entries.js";
import type { RollbackOptions } from "./step.js";
import type { WireEntry } from "./step-entry.js";

/** The checked options of a step or call that has at least one of them. */
export interface Marks {
  target?: Destination;
  data?: unknown;
  commit: boolean;
}

export function marksOf(options: RollbackOptions, own: Pick<Codec, "withoutSchema">): Marks | undefined {
  const { onRollback } = options;
  const commit = checkSwitch("commit", options.commit);
  if (onRollback == null) return commit ? { commit } : undefined;
  if (!Array.isArray(onRollback) || onRollback.length !== 2 || typeof onRollback[0] === "function") {
    throw invalid("onRollback takes a declared job or a queue, and a payload, such as [refund, job.turnId].");
  }
  return { target: destinationOf(onRollback[0], own), data: onRollback[1], commit };
}

/** The compensations and the commit of a job, from its records and from this run. */
export class Rollback {
  /** The name of the step or call whose commit has begun. */
  commit: string | undefined;
  /** The queue of each compensation, by the name of its step or call. */
  readonly targets = new Map<string, string | undefined>();
  readonly #givenUp = new Set<string>();
  readonly #entries: Entries;
  #encoded: Promise<RollbackFields> | undefined;

  constructor(entries: Entries, records: readonly WireEntry[] = []) {
    this.#entries = entries;
    for (const { Kind, Name, Queue, Voided } of records) {
      if (Kind === "compensation") this.targets.set(Name, Queue);
      else if (Kind === "commit" && Voided) this.#givenUp.add(Name);
      else if (Kind === "commit") this.commit = Name;
    }
  }

  /** Concurrent steps take turns, so that a commit cannot overtake a compensation with a slow schema. */
  encode(name: string, { target, data, commit }: Marks, trace: Trace | undefined): Promise<RollbackFields> {
    this.#encoded = Promise.resolve(this.#encoded).then(async () => {
      const fields: RollbackFields = commit ? { Commit: true } : {};
      if (commit && this.commit !== name) this.#reserve(name, "");
      if (!target) return fields;
      const job = { ...(await toOutgoing(target, data, {}, true)), Queue: target.name };
      if (!this.targets.has(name)) this.#reserve(name, job.MessageBody);
      return { ...fields, OnRollback: fitTogether("compensations", [job], trace)[0] };
    });
    return this.#encoded;
  }

  noteSaved(name: string, { OnRollback, Commit }: RollbackFields): void {
    if (OnRollback) this.targets.set(name, OnRollback.Queue);
    if (Commit) this.commit = name;
  }

  /** Explains how the options of a saved step or call differ from those in the code, if they do. */
  describeChange({ Name, Error: failure }: WireEntry, marks: Marks | undefined): string | undefined {
    const wasCommit = this.commit === Name || Boolean(failure && this.#givenUp.has(Name));
    const saved = describe(this.targets.get(Name), wasCommit);
    const given = describe(marks?.target?.name, marks?.commit);
    if (saved === given) return undefined;
    const advice = "Saved options stay, so make this change under a new job name.";
    return `It was saved with ${saved}, but now has ${given}. ${advice}`;
  }

  #reserve(Name: string, Value: string): void {
    this.#entries.reserve(Name, 1);
    this.#entries.reserveBytes({ Name, Value }, "payload of onRollback");
  }
}

function describe(queue: string | undefined, commit = false): string {
  if (queue) return `onRollback for ${queue}${commit ? " and commit" : ""}`;
  return commit ? "commit" : "neither onRollback nor commit";
}
