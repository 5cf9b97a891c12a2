import type { Pushed } from "../../engine/protocol.js";
import type { WireWarning } from "../../warnings.js";
import type { WireError } from "../response.js";

/** What this thread needs of a job. The application's thread parses the rest. */
export type Receipt = Pick<Pushed, "MessageId" | "ReceiptHandle">;

export interface Frame {
  Time: number;
  Results?: { Number: number; Error?: WireError; Lost?: number[]; Warnings?: WireWarning[] }[];
  Subscription?: number;
  /** It is there from level 3. */
  MaxAttempts?: number | undefined;
  /** It is there from level 4. */
  Workflow?: boolean | undefined;
  /** It is there from level 6. */
  Edition?: number | undefined;
  Messages?: Receipt[];
}

const head =
  /^\{"Time":(\d+),"Subscription":(\d+),(?:"MaxAttempts":(\d+),)?(?:"Workflow":(true|false),)?(?:"Rollbacks":true,)?(?:"Edition":(\d+),)?"Messages":\[\{"MessageId":/;
/** No body can contain this, because its quotes are escaped. An attribute of this name matches only the second part. */
const receipt = /[[,]\{"MessageId":"([^"\\]+)","ReceiptHandle":"([^"\\]+)"|"ReceiptHandle"/g;
/** A part of a text keeps the whole text in memory while its job runs. */
const longestSkimmed = 512 << 10;

export function parseFrame(text: string): Frame {
  return skimJobs(text) ?? JSON.parse(text);
}

/** Reads a frame with jobs as nodes write it, at a fraction of the cost of JSON.parse. Returns undefined for other frames. */
function skimJobs(text: string): Frame | undefined {
  const start = text.length <= longestSkimmed && head.exec(text);
  if (!start || !text.endsWith("}]}") || text.includes('],"Results":')) return undefined;
  const Messages: Receipt[] = [];
  receipt.lastIndex = 0;
  for (let found = receipt.exec(text); found; found = receipt.exec(text)) {
    if (!found[1] || !found[2]) return undefined;
    Messages.push({ MessageId: found[1], ReceiptHandle: found[2] });
  }
  const MaxAttempts = start[3] ? Number(start[3]) : undefined;
  const Workflow = start[4] ? start[4] === "true" : undefined;
  const Edition = start[5] ? Number(start[5]) : undefined;
  return { Time: Number(start[1]), Subscription: Number(start[2]), MaxAttempts, Workflow, Edition, Messages };
}
