import type { Pushed } from "../../engine/protocol.js";
import type { WireWarning } from "../../warnings.js";
import type { WireError } from "../response.js";

/** What this thread needs of a job. The application's thread parses the rest. */
export type Receipt = Pick<Pushed, "MessageId" | "ReceiptHandle"> & { BodyRange?: [start: number, end: number] };

/** A frame on its way to the application's thread. */
export interface FrameText {
  /** This is the JSON of the frame. */
  frame: string;
  /** These are the bodies that a binary frame has after its JSON, by the index of their jobs. */
  bodies?: (string | undefined)[] | undefined;
}

export interface Frame {
  Time: number;
  Results?: { Number: number; Error?: WireError; Lost?: number[]; Interrupt?: number[]; Warnings?: WireWarning[] }[];
  Subscription?: number;
  Messages?: Receipt[];
}

const head = /^\{"Time":(\d+),"Subscription":(\d+),(?:"\w+":\w+,)*"Messages":\[\{"MessageId":/;
/** No body can contain this, because its quotes are escaped. An attribute with one of these names matches only the second part. */
const receipt = /[[,]\{"MessageId":"([^"\\]+)","ReceiptHandle":"([^"\\]+)"(?:,"BodyRange":\[(\d+),(\d+)\])?|"(?:ReceiptHandle|BodyRange)"/g;
/** A part of a text keeps the whole text in memory while its job runs. */
const longestSkimmed = 512 << 10;
const lengthBytes = 4;

export function parseFrame(text: string): Frame {
  return skimJobs(text) ?? JSON.parse(text);
}

/** Reads a text frame, or a binary one as sdk/stream.md describes it under "Raw bodies". Throws if the frame is malformed. */
export function readFrame(data: Buffer, isBinary: boolean): [Frame, FrameText] {
  if (!isBinary) {
    const text = String(data);
    return [parseFrame(text), { frame: text }];
  }
  const offset = lengthBytes + data.readUInt32BE();
  if (offset > data.length) throw new RangeError("A binary frame is shorter than its JSON.");
  const text = data.toString("utf8", lengthBytes, offset);
  const frame = parseFrame(text);
  let used = 0;
  const bodies = frame.Messages?.map(({ BodyRange }) => {
    if (!BodyRange) return undefined;
    const [start, end] = BodyRange;
    const isValid = Number.isInteger(start) && Number.isInteger(end) && used <= start && start < end;
    if (!isValid || offset + end > data.length) throw new RangeError("A binary frame has an invalid BodyRange.");
    used = end;
    return data.toString("utf8", offset + start, offset + end);
  });
  return [frame, { frame: text, bodies }];
}

/** Reads a frame with jobs as nodes write it, at a fraction of the cost of JSON.parse. Returns undefined for other frames. */
function skimJobs(text: string): Frame | undefined {
  const start = text.length <= longestSkimmed && head.exec(text);
  if (!start || !text.endsWith("}]}") || text.includes('],"Results":')) return undefined;
  const Messages: Receipt[] = [];
  receipt.lastIndex = 0;
  for (let found = receipt.exec(text); found; found = receipt.exec(text)) {
    if (!found[1] || !found[2]) return undefined;
    const message: Receipt = { MessageId: found[1], ReceiptHandle: found[2] };
    if (found[3]) message.BodyRange = [Number(found[3]), Number(found[4])];
    Messages.push(message);
  }
  return { Time: Number(start[1]), Subscription: Number(start[2]), Messages };
}
