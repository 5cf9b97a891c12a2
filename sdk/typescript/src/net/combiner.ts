// Sends that overlap share a request, which costs far more than a message. sdk/producers.md has the rule.

import { clearTimeout, setTimeout } from "../clock.js";
import { FastQueueError, InvalidError, UnavailableError, UpgradeError } from "../errors.js";
import { type Entry, sizeOf } from "../message.js";
import { isDryRun } from "./dry-run.js";
import type { Http } from "./http.js";
import { laneWidth } from "./lane.js";
import { requestSend, type SendResponse } from "./send-request.js";

const freeRequests = 4;
/** The requests before a line may hang. */
const longestWaitMs = 250;
const maxSends = 100;
const maxSendBytes = 16 << 10;
/** JSON can need six bytes for one, and many proxies take only 1 MB. */
const maxBatchBytes = 120 << 10;

/** What a shared request means for one send. With "alone", nothing is stored, and the send needs a request of its own. */
type Share = SendResponse | FastQueueError | "alone";

interface Send {
  entry: Entry;
  bytes: number;
  /** The first send of a batch gets the batch, and makes the request in its own async context. */
  wake: (turn: Send[] | Share) => void;
}

/** The sends to one queue at one address. A client that leaves a frozen node also leaves the line there. */
interface Line {
  name: string;
  waiting: Send[];
  requests: number;
  sendsInFlight: number;
  timer?: NodeJS.Timeout | undefined;
}

/** Combines the sends of one client. */
export class Combiner {
  readonly #http: Http;
  readonly #lines = new Map<string, Line>();

  constructor(http: Http) {
    this.#http = http;
  }

  /** Returns the response that a request with only this entry would get. */
  async send(path: string, entry: Entry): Promise<SendResponse> {
    const bytes = sizeOf(entry);
    const share = bytes > maxSendBytes || isDryRun() ? "alone" : await this.#join(path, entry, bytes);
    if (share instanceof FastQueueError) throw share;
    return share === "alone" ? requestSend(this.#http, path, [entry]) : share;
  }

  async #join(path: string, entry: Entry, bytes: number): Promise<Share> {
    const name = `${this.#http.node} ${path}`;
    const line = this.#lines.get(name) ?? { name, waiting: [], requests: 0, sendsInFlight: 0 };
    this.#lines.set(name, line);
    const turn = await new Promise<Send[] | Share>((wake) => {
      line.waiting.push({ entry, bytes, wake });
      this.#advance(line);
    });
    if (!Array.isArray(turn)) return turn;
    try {
      const entries = turn.map((send) => send.entry);
      const request = requestSend(this.#http, path, entries, turn.length > 1);
      if (turn.length === 1) return await request;
      const splitting = request.then((response) => split(response, turn.length));
      const shares = await splitting.catch((error) => turn.map(() => shareOfError(error)));
      for (const [i, send] of turn.entries()) send.wake(shares[i] ?? unconfirmed());
      return shares[0] ?? unconfirmed();
    } finally {
      this.#leave(line, turn.length);
    }
  }

  #advance(line: Line, isOverdue = false): void {
    const { hearsNode } = this.#http;
    while (line.waiting.length > 0) {
      const isFree = line.requests < (hearsNode ? freeRequests : laneWidth);
      const isCrowded = hearsNode && line.waiting.length >= Math.min(line.sendsInFlight, maxSends);
      if (!isFree && !isCrowded && !(hearsNode && isOverdue)) {
        line.timer ??= setTimeout(() => this.#endWait(line), longestWaitMs);
        return;
      }
      const batch = takeBatch(line.waiting, hearsNode ? maxSends : 1);
      line.requests++;
      line.sendsInFlight += batch.length;
      batch[0]?.wake(batch);
    }
    clearTimeout(line.timer);
    line.timer = undefined;
  }

  #endWait(line: Line): void {
    line.timer = undefined;
    this.#advance(line, true);
  }

  #leave(line: Line, sends: number): void {
    line.requests--;
    line.sendsInFlight -= sends;
    // The lane of calls limits how long they wait in an outage.
    if (!this.#http.hearsNode) for (const send of line.waiting.splice(0)) send.wake("alone");
    this.#advance(line);
    if (line.requests === 0) this.#lines.delete(line.name);
  }
}

function takeBatch(waiting: Send[], limit: number): Send[] {
  let count = 0;
  let bytes = 0;
  for (const send of waiting) {
    bytes += send.bytes;
    if (count === limit || bytes > maxBatchBytes) break;
    count++;
  }
  return waiting.splice(0, count);
}

/** A node can split a batch to a topic, so an earlier attempt can still store the entries after the last successful one. */
function split(response: SendResponse, sends: number): Share[] {
  const { Successful, Failed, hasDoubt, isOnlyFirst } = response;
  const shares: Share[] = isOnlyFirst ? Array(sends).fill("alone", 1) : [];
  for (const one of Successful) shares[Number(one.Id)] = { Successful: [{ ...one, Id: "0" }], Failed: [], hasDoubt };
  const lastSuccess = Math.max(-1, ...Successful.map((one) => Number(one.Id)));
  for (const one of Failed) {
    const position = Number(one.Id);
    shares[position] = { Successful: [], Failed: [{ ...one, Id: "0" }], hasDoubt: hasDoubt && position > lastSuccess };
  }
  return shares;
}

/** One entry can cause the rejection of a whole request, and the other sends must not get its error. */
function shareOfError(error: unknown): Share {
  if (!(error instanceof FastQueueError)) return Object.assign(unconfirmed(), { cause: error });
  const isFinal = error.status && !(error instanceof UnavailableError);
  if (isFinal && error.outcome === "not_applied") return "alone";
  // Every node rejects invalid content, so no attempt has stored it.
  if (isFinal && error.code === "invalid") return "alone";
  if (isFinal && (error instanceof InvalidError || error instanceof UpgradeError)) return unconfirmed();
  const copy = new (error.constructor as typeof FastQueueError)({ ...error, detail: "" });
  return Object.assign(copy, { message: error.message, stack: error.stack });
}

function unconfirmed(): FastQueueError {
  const detail = "No node has confirmed the request that this send shared with others.";
  return new UnavailableError({ code: "unavailable", detail, outcome: "unknown" });
}
