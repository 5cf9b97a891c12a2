import { randomUUID } from "node:crypto";
import http from "node:http";
import https from "node:https";
import { onAbort } from "../abort.js";
import { clearTimeout, performance, setTimeout, sleep } from "../clock.js";
import { type Failure, hasCode, isTemporary, isWrongAddress, nameQueue, toError, UnavailableError } from "../errors.js";
import { Credential, type Settings } from "../settings.js";
import { isSameCaller } from "./caller.js";
import { dryResponse, isDryRun } from "./dry-run.js";
import { Lane, laneWidth } from "./lane.js";
import { raceAgainst } from "./race.js";
import { asOutage, backoff, isRejection, networkFailure, readObject, responseFailure } from "./response.js";

/** Nodes remember an idempotency key for at least two minutes. */
const longestRepeatMs = 90_000;

export interface Call {
  method: "GET" | "POST" | "PATCH" | "DELETE";
  path: string;
  body?: object;
  /** A field that the response must have. */
  expect?: string;
  isRead?: boolean;
  hasIdempotencyKey?: boolean;
  /** Returns ignore the usual header. */
  keyHeader?: "Return-Idempotency-Key";
  /** Replaces the random one. */
  idempotencyKey?: string | undefined;
  /** Several sends share it. It ends if a proxy keeps rejecting it, unless it may be stored. */
  isShared?: boolean;
  /** Deduplication keys make a repeat of its messages harmless. */
  hasKeys?: boolean;
  /** When a proxy rejected both batch and probe. Then the first message asks in their place. */
  hiddenSince?: number;
  /** Is called after an attempt that may have had an effect. */
  onDoubt?: () => void;
  /** The seconds for which the node may wait. */
  wait?: number;
  /** The value of performance.now() at which the call ends at the latest. */
  deadline?: number;
  /** Ends the call and closes its connection. */
  signal?: AbortSignal;
}

/** `overtakenBy` is the index of another URL that has accepted a connection first. The request was then not sent. */
type Attempt = { value: object } | { failure: Failure; overtakenBy?: number | undefined };

/** Sends requests, and retries them at other nodes. Idle connections do not keep the process alive. */
export class Http {
  /** Waits have their own lane, so they hold up no send. */
  readonly waits = new Lane();
  /** The sets that existOk has found sealed, until the caller repeats the seal. */
  readonly sealedSets = new Set<string>();
  /** The latest attempt has got a response with a request ID. So there is no outage, and no mock that knows only single sends. */
  hearsNode = false;
  readonly #calls = new Lane();
  readonly #settings: Settings;
  readonly #credential: Credential;
  readonly #agents = new Map<boolean, http.Agent>();
  #node = 0;
  /** When a node has last responded, or 0. */
  #heard = 0;
  /** When a node has last processed a call of the lane. */
  #moved = 0;

  constructor(settings: Settings) {
    this.#settings = settings;
    this.#credential = new Credential(settings);
  }

  /** The index of the address at which the next call begins. */
  get node(): number {
    return this.#node;
  }

  async call<T>(call: Call): Promise<T> {
    if (!call.isRead && isDryRun()) return dryResponse(call.body) as T;
    if (call.wait) return this.#retry(call); // waitFor has entered the other lane
    if (!this.#calls.tryEnter()) await this.#queueUp(call);
    try {
      const value = await this.#retry<T>(call);
      this.#moved = this.#heard;
      return value;
    } catch (error) {
      if (!(error instanceof UnavailableError)) this.#moved = performance.now();
      throw error;
    } finally {
      this.#calls.leave();
    }
  }

  /** Enters the lane of calls. A long line is no reason to fail, as long as it moves. */
  async #queueUp(call: Call): Promise<void> {
    const began = performance.now();
    if (await this.#calls.enter((call.deadline ?? Infinity) - began)) {
      if (performance.now() - Math.max(began, this.#moved) <= this.#settings.timeoutMs + this.#settings.retryMs) return;
      this.#calls.leave();
    }
    throw toError({ code: "unavailable", detail: "The request was not sent, because no node has processed the calls before it." });
  }

  async #retry<T>(call: Call): Promise<T> {
    const { urls, retryMs } = this.#settings;
    const body = call.body && JSON.stringify(call.body);
    const headers: Record<string, string> = body ? { "Content-Type": "application/json" } : {};
    if (call.hasIdempotencyKey)
      headers[call.keyHeader ?? "Idempotency-Key"] = call.idempotencyKey
        ? Buffer.from(call.idempotencyKey).toString("latin1")
        : randomUUID();
    let retryUntil = Infinity;
    let deadline = call.deadline ?? Infinity;
    let hasDoubt = false;
    let wasRejected = false;
    let hasRepeated = false;
    const nextAuthorization = () => {
      const current = this.#credential.header();
      const last = headers.Authorization ?? current;
      return hasDoubt && call.hasIdempotencyKey && !isSameCaller(last, current) ? last : current;
    };
    const errorOf = (failure: Failure) => {
      const isUnknown = hasDoubt || (call.hiddenSince && !isKeyFree(failure));
      const outcome = isUnknown ? "unknown" : "not_applied";
      return toError({ ...nameQueue(failure, queueOf(call)), outcome });
    };
    const doubt = (began: number) => {
      hasDoubt = true;
      call.onDoubt?.();
      deadline = Math.min(deadline, began + longestRepeatMs);
    };
    const goAlone = (failure: Failure) => {
      call.hiddenSince = 0;
      return errorOf(failure); // unlike an outage, this error is final
    };

    for (let round = 0; ; round++) {
      const failures: Failure[] = [];
      const untried = urls.map((_, i) => (this.#node + i) % urls.length);
      while (untried.length > 0) {
        let node = untried[0] as number;
        const began = performance.now();
        if (failures.length > 0 && began >= deadline) break;
        headers.Authorization = nextAuthorization();
        const ignore = call.signal && onAbort(call.signal, () => this.#leave(node)); // the node may be frozen
        const sent = call.hiddenSince ? withFirstEntry(call.body) : body;
        const others = untried.slice(1).map((other) => urls[other] as string);
        let attempt = await this.#attempt(urls[node] as string, call, headers, sent, deadline, others);
        if ("failure" in attempt && attempt.overtakenBy !== undefined) {
          untried.push(...untried.splice(0, attempt.overtakenBy + 1)); // the slower nodes get their turn last
          this.#node = node = untried[0] as number;
          attempt = await this.#attempt(urls[node] as string, call, headers, sent, deadline);
        }
        ignore?.();
        if ("value" in attempt || attempt.failure.requestId) this.#heard = performance.now();
        if ("value" in attempt) return attempt.value as T;
        const failure = this.#heard ? asOutage(urls[node] as string, attempt.failure) : attempt.failure;
        if (call.isShared && !hasDoubt && isWrongAddress(attempt.failure) && isRejection(failure.status)) {
          if (!hasRepeated) {
            hasRepeated = true;
            continue;
          }
          const isStored = await this.#isStored(urls[node] as string, call, headers, deadline);
          if (isStored === false || (isStored && call.hasKeys)) throw goAlone(attempt.failure);
          if (isStored) failure.outcome = "unknown";
          else if (!call.hiddenSince) {
            call.hiddenSince = began;
            continue;
          }
        }
        if (call.hiddenSince && failure.code === "idempotency_key_reused") {
          if (call.hasKeys && !hasDoubt) throw goAlone(failure);
          doubt(call.hiddenSince);
          if (performance.now() >= deadline) throw errorOf(failure);
          call.hiddenSince = 0; // the batch is stored, and a repeat gets its results
          continue;
        }
        if (failure.outcome === "unknown" && !call.isRead) doubt(began);
        if (failure.status === 401 && !wasRejected && performance.now() < deadline && nextAuthorization() !== headers.Authorization) {
          wasRejected = true;
          continue; // the file has just changed, so the same node gets another attempt
        }
        if (!isTemporary(failure) && !isWrongAddress(failure)) throw errorOf(failure);
        this.#leave(node);
        retryUntil = Math.min(retryUntil, performance.now() + retryMs);
        failures.push(failure);
        untried.shift();
        if (failure.code === "overloaded") break; // all nodes forward to the same leader
      }
      const failure = mostUseful(failures);
      const left = Math.min(retryUntil, deadline - 100) - performance.now();
      if (left <= 0 || failures.every(isWrongAddress)) throw errorOf(failure);
      await sleep(Math.min(backoff(round, failure), left));
      if (performance.now() >= deadline) throw errorOf(failure); // the process may have been frozen
    }
  }

  /**
   * Asks whether a proxy's rejection has replaced the response to a stored batch. It uses the
   * batch's idempotency key for a message to a missing set, which no node stores.
   */
  async #isStored(url: string, call: Call, headers: Record<string, string>, deadline: number): Promise<boolean | undefined> {
    const key = headers["Idempotency-Key"];
    const body = { Action: "SendMessageBatch", Entries: [{ Id: "0", MessageBody: key, Set: key }] };
    const probe = await this.#attempt(url, call, headers, JSON.stringify(body), deadline);
    if ("value" in probe || isKeyFree(probe.failure)) return false;
    return probe.failure.status === 409 ? true : undefined;
  }

  #leave(node: number): void {
    if (this.#node === node) this.#node = (node + 1) % this.#settings.urls.length;
  }

  /** Makes a call that deletes something, and returns false if that was missing. After a lost response, this call may have deleted it. */
  async delete(call: Call, codeIfMissing: string, onResponse?: (response: object) => void): Promise<boolean> {
    try {
      const response = await this.call<object>(call);
      onResponse?.(response);
      return true;
    } catch (error) {
      if (hasCode(error, codeIfMissing)) return error.outcome === "unknown";
      throw error;
    }
  }

  close(): void {
    for (const agent of this.#agents.values()) {
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
  }

  #agent(isTls: boolean): http.Agent {
    let agent = this.#agents.get(isTls);
    if (!agent) {
      const options = { keepAlive: true, timeout: 50_000, maxSockets: 2 * laneWidth };
      agent = isTls ? new https.Agent({ ...options, ...this.#settings.tls }) : new http.Agent(options);
      this.#agents.set(isTls, agent);
    }
    return agent;
  }

  #attempt(
    url: string,
    call: Call,
    headers: Record<string, string>,
    body: string | undefined,
    deadline: number,
    others: readonly string[] = [],
  ): Promise<Attempt> {
    return new Promise((resolve, reject) => {
      const isTls = url.startsWith("https:");
      const request = (isTls ? https : http).request(`${url}/v1${call.path}`, {
        method: call.method,
        agent: this.#agent(isTls),
        headers,
        signal: call.signal,
      });
      let isConnected = false;
      const fail = (error: Error, overtakenBy?: number) => {
        clearTimeout(timer);
        this.hearsNode = false;
        if (call.signal?.aborted) reject(error);
        else resolve({ failure: networkFailure(url, error, isConnected), overtakenBy });
        request.destroy();
      };
      const limit = Math.min(this.#settings.timeoutMs + 1000 * (call.wait ?? 0), deadline - performance.now());
      const timer = setTimeout(() => fail(new Error("the timeout is over")), Math.max(limit, 1));
      request.on("error", fail);
      request.on("socket", (socket) => {
        isConnected = !socket.connecting;
        if (isConnected) return;
        socket.once(isTls ? "secureConnect" : "connect", () => (isConnected = true));
        if (others.length > 0) raceAgainst(socket, others, (index) => fail(new Error("another node was faster"), index));
      });
      request.on("response", (response) => {
        readObject(response).then((value) => {
          clearTimeout(timer);
          const status = response.statusCode ?? 0;
          const isSuccess = status < 300 && (call.expect ? value && call.expect in value : value || status === 204);
          const failure = isSuccess ? undefined : responseFailure(url, response, value);
          this.hearsNode = Boolean(failure ? failure.requestId : response.headers["x-request-id"]);
          resolve(failure ? { failure } : { value: value ?? {} });
        }, fail);
      });
      request.end(body && Buffer.from(body)); // with a string, Node.js can encode the bytes of a header again
    });
  }
}

/** Reports whether a node has rejected a send for good, but not for its idempotency key. */
function isKeyFree({ status = 0, code, requestId }: Failure): boolean {
  return Boolean(requestId) && ([400, 403, 404].includes(status) || code === "upgrade_unfinished");
}

function withFirstEntry(batch: unknown): string {
  const { Action, Entries } = batch as { Action: string; Entries: object[] };
  return JSON.stringify({ Action, Entries: Entries.slice(0, 1) });
}

function queueOf({ path }: Call): string | undefined {
  const name = /^\/queues?\/([^/?]+)/.exec(path)?.[1];
  return name && decodeURIComponent(name);
}

/** A response says more than a node that is down. */
export function mostUseful(failures: Failure[]): Failure {
  return failures.find((failure) => failure.code !== "unavailable") ?? (failures[0] as Failure);
}

export function pathOf(kind: string, name: string): string {
  return `/${kind}/${encodeURIComponent(name)}`;
}

export function camelCase<T>(fields: object): T {
  return renamed(fields, (name) => name.replace(/_(.)/g, (_, letter: string) => letter.toUpperCase())) as T;
}

export function snakeCase(fields: object): object {
  return renamed(fields, (name) => name.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`));
}

function renamed(fields: object, rename: (name: string) => string): object {
  return Object.fromEntries(Object.entries(fields).map(([name, value]) => [rename(name), value]));
}
