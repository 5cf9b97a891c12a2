import type WebSocket from "ws";
import type { Failure } from "../../errors.js";
import { networkFailure, notFastQueue, wireFailure } from "../response.js";
import type { Connection } from "./dialer.js";
import { type Frame, type FrameText, type Receipt, readFrame } from "./frame.js";
import { LinkClock, Moment } from "./link-clock.js";
import type { Writes } from "./writes.js";

/** A frame can have 1,000 operations. */
const maxWrites = 700;
const maxOthers = 300;
const maxFrameBytes = 96 << 10;
/** This plus an HTTP status is the code with which a node closes a stream after it has sent all results. */
const closeCodeBase = 4000;
const longestPingBytes = 127;

export interface Subscriber {
  /** Returns the free slots, and how many more jobs can begin soon. */
  demand(): [free: number, ahead: number];
  /** leased is the earliest start of their leases, by performance.now(). */
  deliver(messages: Receipt[], text: FrameText, leased: number): void;
  /** The failure is undefined after Unsubscribe, and if the link has ended. */
  unsubscribed(failure: Failure | undefined): void;
}

interface Subscription {
  subscriber: Subscriber;
  got: number;
  since: Moment;
  /** The fields of the latest SetCredit. */
  credit: string;
}

/** The positions of the jobs that have lost their leases, and of those that should end. */
type Positions = { Lost?: number[]; Interrupt?: number[] };
type Heard = (positions: Positions, failure: Failure | undefined) => void;

/** One connection. Its subscriptions and heartbeats end with it. */
export class Link {
  readonly ended: Promise<Failure>;
  readonly #url: string;
  readonly #socket: WebSocket;
  readonly #writes: Writes;
  readonly #timeoutMs: number;
  readonly #subscriptions = new Map<number, Subscription>();
  readonly #heartbeats = new Map<number, Heard>();
  readonly #unsent: [action: string, json: string][] = [];
  readonly #clock: LinkClock;
  #time: number;
  readonly #wire: Connection["wire"];
  #bytesRead = 0;
  #silentMs = 0;
  #willFlush = false;
  /** Why the link takes no more operations. It closes when the earlier ones have results. */
  #leaving: Failure | undefined;

  constructor({ url, socket, wire, asked, time }: Connection, writes: Writes, timeoutMs: number) {
    this.#url = url;
    this.#socket = socket;
    this.#wire = wire;
    this.#time = time;
    this.#clock = new LinkClock(asked, time);
    this.#writes = writes;
    this.#timeoutMs = timeoutMs;
    this.ended = new Promise((resolve) => socket.on("close", (code, reason) => resolve(this.#closed(code, String(reason)))));
    socket.on("error", (error) => this.#break(networkFailure(url, error, true)));
    socket.on("message", (data, isBinary) => this.#read(data as Buffer, isBinary));
    socket.resume();
  }

  get isUsable(): boolean {
    return !this.#leaving;
  }

  /** For how long the node has owed a frame. */
  get silentMs(): number {
    return this.#silentMs;
  }

  subscribe(fields: object, subscriber: Subscriber): number {
    const number = this.#writes.newNumber();
    const [Credit, Ahead] = subscriber.demand();
    this.#subscriptions.set(number, { subscriber, got: 0, since: new Moment(), credit: `"Credit":${Credit},"Ahead":${Ahead}` });
    this.#add("Subscribe", { Number: number, ...fields, Credit, Ahead });
    return number;
  }

  unsubscribe(number: number): void {
    if (this.#subscriptions.has(number)) this.#add("Unsubscribe", { Number: number });
  }

  heartbeat(fields: { QueueName?: string; ReceiptHandles: string[]; Worker?: string }, heard: Heard): void {
    const number = this.#writes.newNumber();
    this.#heartbeats.set(number, heard);
    this.#add("Heartbeat", { Number: number, ...fields });
  }

  /** Sends all that gathers during this turn of the event loop, and the credits that have changed. */
  flushSoon(): void {
    if (this.#willFlush) return;
    this.#willFlush = true;
    setImmediate(() => {
      this.#willFlush = false;
      while (this.#socket.readyState === this.#socket.OPEN && this.#sendFrame());
    });
  }

  /** Silence is counted in ticks, so a suspended process does not blame its node. */
  tick(elapsedMs: number, stepMs: number): void {
    const isArriving = this.#wire.bytesRead - this.#bytesRead > longestPingBytes; // maybe a large frame
    const before = this.#silentMs;
    this.#bytesRead = this.#wire.bytesRead;
    this.#silentMs = !isArriving && (this.#leaving || this.#awaitsResults()) ? before + elapsedMs : 0;
    // The response to this heartbeat needs neither a disk nor the leader.
    if (before < stepMs && this.#silentMs >= stepMs && this.isUsable) this.heartbeat({ ReceiptHandles: [] }, () => {});
    if (this.#silentMs > this.#timeoutMs) this.dropSilent();
  }

  dropSilent(): void {
    this.#break(networkFailure(this.#url, new Error("the node is silent"), true));
  }

  close(): void {
    this.#socket.close(1000);
  }

  #awaitsResults(): boolean {
    return this.#writes.awaitsResults || this.#heartbeats.size > 0;
  }

  #add(action: string, operation: object): void {
    this.#unsent.push([action, JSON.stringify(operation)]);
    this.flushSoon();
  }

  /** Returns false if there was nothing to send. */
  #sendFrame(): boolean {
    const lists: Record<string, string> = {};
    const append = (action: string, json: string) => {
      lists[action] = action in lists ? `${lists[action]},${json}` : json;
    };
    let others = 0;
    for (let bytes = 0; others < maxOthers && bytes < maxFrameBytes && this.#unsent.length > 0; others++) {
      const [action, json] = this.#unsent.shift() as [string, string];
      append(action, json);
      bytes += json.length;
    }
    for (const [number, subscription] of this.#subscriptions) {
      if (others === maxOthers || this.#unsent.length > 0) break;
      const [free, ahead] = subscription.subscriber.demand();
      const credit = `"Credit":${subscription.got + free},"Ahead":${ahead}`;
      if (credit === subscription.credit) continue;
      subscription.credit = credit;
      append("SetCredit", `{"Number":${number},${credit}}`);
      others++;
    }
    for (const { action, number, repeat, fields } of this.#leaving ? [] : this.#writes.take(this.#time, maxWrites, maxFrameBytes)) {
      append(action, `{"Number":${number},${repeat ? `"Repeat":${repeat},` : ""}${fields}}`);
    }
    const text = Object.entries(lists).reduce((all, [action, list]) => `${all},"${action}":[${list}]`, "");
    if (text) this.#socket.send(`{"Time":${this.#time},"LowestOpen":${this.#writes.lowestOpen}${text}}`);
    return text !== "";
  }

  #read(data: Buffer, isBinary: boolean): void {
    let frame: Frame;
    let text: FrameText;
    try {
      [frame, text] = readFrame(data, isBinary);
      this.#time = frame.Time;
    } catch {
      this.#break(notFastQueue(this.#url));
      return;
    }
    this.#silentMs = 0;
    const subscription = this.#subscriptions.get(frame.Subscription ?? 0);
    if (subscription && frame.Messages) {
      subscription.got += frame.Messages.length;
      const leased = this.#clock.leased(frame.Time, subscription.since);
      subscription.subscriber.deliver(frame.Messages, text, leased);
    }
    for (const result of frame.Results ?? []) {
      const failure = result.Error && wireFailure(result.Error);
      if (failure && (failure.status === 401 || (failure.status === 503 && failure.code !== "overloaded"))) this.#leave(failure);
      if (!this.#writes.finish(result.Number, failure, result.Warnings)) this.#finish(result.Number, result, failure);
    }
    if (this.#leaving && this.#subscriptions.size === 0 && !this.#awaitsResults()) this.#socket.terminate();
  }

  #finish(number: number, positions: Positions, failure: Failure | undefined): void {
    const heard = this.#heartbeats.get(number);
    const subscription = this.#subscriptions.get(number);
    this.#heartbeats.delete(number);
    this.#subscriptions.delete(number);
    heard?.(positions, failure);
    subscription?.subscriber.unsubscribed(failure === this.#leaving || failure?.status === 401 ? undefined : failure);
  }

  /** Closing at once could drop jobs that are on their way, which would then wait for their leases to expire. */
  #leave(failure: Failure): void {
    if (this.#leaving) return;
    this.#leaving = failure;
    for (const number of this.#subscriptions.keys()) this.unsubscribe(number);
  }

  #break(failure: Failure): void {
    this.#leaving ??= failure;
    this.#socket.terminate();
  }

  #closed(code: number, reason: string): Failure {
    const isOrderly = code > closeCodeBase;
    const [name = "", ...detail] = reason.split(": ");
    this.#leaving ??= isOrderly
      ? { status: code - closeCodeBase, code: name, detail: detail.join(": ") }
      : networkFailure(this.#url, new Error("the connection was closed"), true);
    this.#writes.disconnected(!isOrderly);
    for (const { subscriber } of this.#subscriptions.values()) subscriber.unsubscribed(undefined);
    this.#subscriptions.clear();
    return this.#leaving;
  }
}
