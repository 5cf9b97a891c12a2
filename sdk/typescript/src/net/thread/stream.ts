import { setTimeout as sleep } from "node:timers/promises";
import { describe, type Failure, isTemporary } from "../../errors.js";
import { Credential, type Settings } from "../../settings.js";
import { isFirst } from "../../warnings.js";
import { mostUseful } from "../http.js";
import { backoff } from "../response.js";
import { type Connection, Dialer, isRejection } from "./dialer.js";
import { Link } from "./link.js";
import { Writes } from "./writes.js";

/** A worker, as its stream sees it. */
export interface Member {
  connected(): void;
  /** The stream has ended forever. */
  fail(failure: Failure): void;
  log(text: string, once?: string, isRepeat?: boolean): void;
}

/** A connection that has lasted this long is replaced without a pause. */
const stableMs = 5000;
/** A worker reacts to silence in these parts of its shortest lease. */
const stepsPerLease = 10;
/** A node allows 1,000 subscriptions. */
const maxMembers = 500;

/** Keeps one connection to any node (sdk/stream.md), until its last member leaves or the cluster rejects it. */
export class Stream {
  readonly writes = new Writes(() => this.link?.flushSoon());
  link: Link | undefined;
  isClosed = false;
  readonly #members = new Set<Member>();
  readonly #dialer: Dialer;
  readonly #credential: Credential;
  #stepMs = Infinity;
  #searchAt = 0;
  /** Replaces a silent link. */
  #found: Connection | undefined;
  /** The link after a silent one waits longer at first, in case our own large writes have caused the silence. */
  #slack = { ms: 0, until: 0 };

  constructor(readonly settings: Settings) {
    this.#credential = new Credential(settings);
    this.#dialer = new Dialer(settings);
    void this.#run();
  }

  get hasRoom(): boolean {
    return !this.isClosed && this.#members.size < maxMembers;
  }

  join(member: Member, leaseMs: number): void {
    this.#stepMs = Math.min(this.#stepMs, leaseMs / stepsPerLease);
    this.#members.add(member);
    if (this.link) member.connected();
  }

  leave(member: Member): void {
    this.#members.delete(member);
    if (this.#members.size > 0) return;
    this.isClosed = true;
    this.link?.close();
    this.#found?.socket.terminate();
  }

  tick(elapsedMs: number): void {
    this.link?.tick(elapsedMs, this.#stepMs);
    if (this.link?.silentMs) void this.#replaceIfSilent(this.link);
    this.writes.tick();
  }

  async #run(): Promise<void> {
    let giveUpAt: number | undefined; // Infinity after the first response of a node or proxy
    let hasConnected = false;
    let outage = {}; // the scope in which an error counts as a repeat
    for (let round = 0; !this.isClosed; round++) {
      const sent = this.#credential.header();
      const found = this.#takeFound();
      const dialed = found ?? (await this.#dialer.dial(sent, () => (hasConnected ? this.#stepMs : undefined)));
      let failure: Failure;
      if (!Array.isArray(dialed)) {
        giveUpAt = Infinity;
        hasConnected = true;
        outage = {};
        const began = performance.now();
        failure = await this.#use(dialed);
        if (this.#found || performance.now() - began > stableMs) round = -1;
      } else {
        if (dialed.some(({ status }) => status)) giveUpAt = Infinity;
        giveUpAt ??= performance.now() + this.settings.retryMs;
        const rejection = dialed.find(isRejection);
        const isRefused = !hasConnected && !dialed.some(isTemporary);
        failure = rejection ?? mostUseful(dialed);
        if (rejection ? sent === this.#credential.header() : isRefused || performance.now() >= giveUpAt) return this.#fail(failure);
      }
      if (this.isClosed) return;
      if (!["move", "token_expired", "unauthenticated"].includes(failure.code)) {
        const [first] = this.#members;
        const text = `no connection, will try again: ${describe({ ...failure, outcome: undefined })}`;
        first?.log(text, undefined, !isFirst(outage, text));
      }
      if (round >= 0) await sleep(Math.min(backoff(round, failure), Math.max(giveUpAt - performance.now(), 0)));
    }
  }

  /** Leaves a node in time for the shortest lease, but only for one that responds first. */
  async #replaceIfSilent(link: Link): Promise<void> {
    const limitMs = performance.now() < this.#slack.until ? this.#slack.ms : 2 * this.#stepMs;
    const isSilent = () => this.link === link && link.silentMs >= limitMs && !this.isClosed && !this.#found;
    if (!isSilent() || performance.now() < this.#searchAt) return;
    this.#searchAt = Infinity;
    const dialed = await this.#dialer.dial(this.#credential.header(), () => (isSilent() ? this.#stepMs : undefined));
    this.#searchAt = performance.now() + this.#stepMs;
    if (Array.isArray(dialed)) return;
    if (!isSilent()) return dialed.socket.terminate();
    this.#found = dialed;
    this.#slack = { ms: 2 * limitMs, until: performance.now() + 6 * limitMs };
    link.dropSilent();
  }

  #takeFound(): Connection | undefined {
    const found = this.#found;
    this.#found = undefined;
    return found?.socket.readyState === found?.socket.OPEN ? found : undefined;
  }

  /** Returns why the link has ended. */
  async #use(connection: Connection): Promise<Failure> {
    this.writes.continueAs(connection.authorization);
    const link = new Link(connection, this.writes, this.settings.timeoutMs);
    this.#searchAt = 0;
    this.link = link;
    if (this.isClosed) link.close();
    for (const member of this.#members) member.connected();
    link.flushSoon();
    const failure = await link.ended;
    this.link = undefined;
    return failure;
  }

  #fail(failure: Failure): void {
    this.isClosed = true;
    this.writes.close(failure);
    for (const member of this.#members) member.fail(failure);
  }
}
