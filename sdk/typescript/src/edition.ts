// The edition of a program selects its rules. Edition 1 has those of version 0.6, on which programs
// rely. This file names each rule of edition 2, and other code asks for a rule by that name.

import { inspect } from "node:util";
import { invalid } from "./errors.js";

/** A program, a queue or its settings. Without the field, it has edition 1. */
export interface HasEdition {
  edition?: number | undefined;
}

/** The cluster level from which queues have the setting edition. */
export const editionLevel = 6;

export const editionOf = ({ edition = 1 }: HasEdition): number => edition;

export function checkEdition({ edition }: HasEdition, owner?: string): void {
  if (edition === undefined || edition === 1 || edition === 2) return;
  throw invalid(`${owner ? `${owner}: ` : ""}edition must be 1 or 2, but is ${inspect(edition, { depth: 0 })}.`);
}

const hasEdition2 = (owner: HasEdition): boolean => editionOf(owner) >= 2;

/** The queues of the program must have the setting, which older clusters lack. */
export const needsSetting = hasEdition2;

/** The queue follows the rules of the setting workflow, whatever that setting says. */
export const impliesWorkflow = hasEdition2;

/** Only a decision or a deadline rolls a job back. The cluster applies this rule, and so does testing.run. */
export const holdsTechnicalFailures = hasEdition2;

/** A compensation gets the values of its step and the reason. The cluster applies this rule, and so does testing.run. */
export const informsCompensations = hasEdition2;

/** Nothing new begins until a replay has reached the newest record of its job (steps/code-guard.ts). */
export const holdsChangedCode = hasEdition2;

/** The size of batches follows their outcomes, and not only the attempts of their jobs (engine/batch-sizes.ts). */
export const adaptsBatches = hasEdition2;

/** A step whose untyped value cannot be JSON is saved as done (steps/unsaved-value.ts). */
export const savesUnencodableSteps = hasEdition2;

/** An attempt fails if middleware swallows its RetryAfter. */
export const failsSwallowedRetry = hasEdition2;

/** A recording keeps direct signals, stops and cancels from FASTQUEUE_URL, which could be a real cluster. */
export const recordingGuardsUrl = hasEdition2;
