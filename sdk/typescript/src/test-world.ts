import { signalAction } from "./actions.js";
import { checkNumber, checkOptions, checkStepName } from "./check.js";
import type { Restart, ReturnFields, RollbackFields, StepWrite, Try, Unsaved, Wait } from "./engine/protocol.js";
import { invalid } from "./errors.js";
import { type FollowUp, type Outgoing, origin } from "./outgoing.js";
import { hashOf } from "./steps/call-items.js";
import type { WireEntry } from "./steps/step-entry.js";
import { FakeRollback } from "./test-rollback.js";
import { describeSent, type TestSend } from "./test-send.js";
import { timedOut } from "./timed-out.js";
import { isUsersGiveUp } from "./verdict.js";

type Lists = Record<string, readonly unknown[]>;

interface Script {
  signals?: Lists;
  children?: Lists;
  stop?: { at: string; reason?: string };
  maxRestarts?: number;
  stopBefore?: string;
  diedIn?: string;
}

/** Stands in for the cluster, the clock, the producers and the other workers in testing.run. */
export class World {
  readonly entries: WireEntry[] = [];
  readonly tries = new Map<string, Try>();
  readonly sent: TestSend[] = [];
  readonly followUps: TestSend[] = [];
  restarts = 0;
  pause: "queue" | "group" | undefined;
  rollback = new FakeRollback(this.entries);
  readonly stopReason: string;
  readonly #allowsRollback: boolean;
  readonly #stopBefore: string | undefined;
  readonly #maxRestarts: number;
  /** Until it is recorded. */
  #stop: Script["stop"];
  /** The number of restarts when the job reached the place of the stop. */
  #stopPendingSince: number | undefined;
  readonly #signals: Map<string, unknown[]>;
  readonly #children: Map<string, unknown[]>;

  constructor({ signals = {}, children = {}, stop, stopBefore, diedIn, maxRestarts = 100 }: Script) {
    if (stop !== undefined) {
      checkOptions(stop, ["at", "reason"]);
      checkStepName(stop.at);
    }
    if (stop && stopBefore !== undefined) throw invalid("A job has one stop, so give either stop or stopBefore.");
    this.#stop = stopBefore === undefined ? stop : { at: checkStepName(stopBefore) };
    this.stopReason = stop?.reason ?? "";
    this.#stopBefore = stopBefore;
    this.#allowsRollback = !diedIn;
    this.#maxRestarts = checkNumber("maxRestarts", maxRestarts, 0, Infinity);
    this.#signals = copyLists("signals", signals);
    this.#children = copyLists("children", children);
  }

  /** A stop has come, and the end of the run sends the compensations. */
  get mustRollBack(): boolean {
    return this.#stopPendingSince !== undefined && this.rollback.canRollBack;
  }

  /** Reports whether a rollback keeps a step from beginning. */
  stopsBefore(step: string): boolean {
    if (step === this.#stopBefore) this.#stopPendingSince ??= this.restarts;
    return this.mustRollBack;
  }

  save(write: StepWrite): Unsaved | undefined {
    if ("Try" in write) {
      const end = this.#mark(write.Try.Name, write.Try);
      if (end) return end.Error ? { Error: end.Error, Dead: true } : "rollingBack";
      this.tries.set(write.Try.Name, write.Try);
    } else {
      const { Parallel: _, ...outcome } = write.Step; // the code of a test never changes between its runs
      this.entries.push({ Kind: "step", Time: new Date().toISOString(), ...outcome, Sent: write.Send?.length });
      this.tries.delete(outcome.Name);
      this.rollback.end(write.Step);
      this.send(write.Send);
    }
    return this.mustRollBack ? "rollingBack" : undefined;
  }

  /** Stores the options of a try or call, or returns how they end the job. */
  #mark(name: string, fields: RollbackFields): ReturnFields | undefined {
    if (!fields.OnRollback && !fields.Commit) return undefined;
    const rule = "onRollback and commit do not work in a dead letter.";
    const obstacle = this.#allowsRollback ? this.rollback.obstacle(name, fields) : rule;
    if (obstacle) return { Error: `invalid_step: "${name}": ${obstacle}`, Dead: true };
    if (this.#stopPendingSince !== undefined && !this.rollback.isCommitting) return { Stopped: true };
    this.rollback.begin(name, fields);
    return undefined;
  }

  send(followUps: { Queue: string }[] = []): void {
    this.followUps.push(...(followUps as FollowUp[]).map(describeSent));
  }

  /** Returns false if the stop takes the place of the restart. A pending stop lets one restart pass. */
  restart({ Send }: Restart): boolean {
    const hasPassedOne = this.restarts > (this.#stopPendingSince ?? Infinity);
    if (this.#recordStop("restart", { Name: "restart" }, hasPassedOne || this.#stop?.at === "restart")) return false;
    if (++this.restarts > this.#maxRestarts) {
      const advice = "End its loop, give the option stop, or raise maxRestarts.";
      throw invalid(`The job restarts more than ${this.#maxRestarts} times. ${advice}`);
    }
    this.entries.length = 0;
    this.tries.clear();
    this.rollback = new FakeRollback(this.entries);
    this.send(Send);
    return true;
  }

  /** Reports whether the stop ends what the job has reached. */
  #recordStop(Ends: WireEntry["Ends"], place: Pick<Wait, "Name" | "OtherNames" | "ReplayMs">, isStoppable: boolean): boolean {
    if (!this.#stop) return false;
    const { Name, OtherNames = [], ReplayMs } = place;
    const { at, reason } = this.#stop;
    if (at === Name || OtherNames.includes(at)) this.#stopPendingSince ??= this.restarts;
    if (this.#stopPendingSince === undefined || !isStoppable) return false;
    this.entries.push({ Kind: "stop", Name, Time: new Date().toISOString(), Ends, Value: reason, OtherNames, ReplayMs });
    this.#stop = undefined;
    return true;
  }

  /** Adds the entries that a cluster would add by the end of a wait, if the return has one. Returns how the wait ends the job. */
  async endWait({ Wait, DelaySeconds = 0 }: ReturnFields): Promise<ReturnFields | undefined> {
    if (!Wait) return;
    const entry = {
      Kind: Wait.Kind,
      Name: Wait.Name,
      OtherNames: Wait.OtherNames,
      ReplayMs: Wait.ReplayMs,
      Time: new Date().toISOString(),
    };
    if (Wait.Stoppable && this.#swallowsStop(Wait.Name)) {
      return { Error: `stop_swallowed: The job has got its stop at "${Wait.Name}", but keeps repeating that wait.`, Dead: true };
    }
    const signal = Wait.Kind === "signal" ? this.#takeSignal(Wait) : undefined;
    if (signal && signal.value !== timedOut) {
      this.entries.push({ ...entry, Name: signal.name, Value: signalAction(signal.name, signal.value).body });
      return;
    }
    const isStopped = !signal && this.#recordStop(Wait.Kind, Wait, Wait.Stoppable === true && !this.#cleansUp(Wait));
    const end = this.mustRollBack ? { Stopped: true as const } : this.#mark(Wait.Name, Wait);
    if (end || isStopped) return end;
    if (Wait.Kind === "call") {
      await this.#endCall({ ...entry, Queue: Wait.Queue, Meta: Wait.Meta }, Wait.Children as Outgoing[], DelaySeconds > 0);
      const failed = Wait.Commit && this.entries.find((one) => one.Name === Wait.Name && one.Error);
      if (failed) return { Error: `Child ${failed.Index} of call "${Wait.Name}" has failed: ${failed.Error}`, Dead: true };
      this.rollback.end(Wait);
    } else {
      const Time = new Date(Date.parse(entry.Time) + 1000 * DelaySeconds).toISOString();
      this.entries.push({ ...entry, Kind: Wait.Kind === "sleep" ? "sleep" : "timeout", Began: entry.Time, Time });
    }
  }

  #swallowsStop(name: string): boolean {
    const ends = this.entries.filter(({ Name, Kind }) => Name === name && ["stop", "sleep", "timeout"].includes(Kind));
    return this.#allowsRollback && ends.slice(0, -1).some(({ Kind }) => Kind === "stop");
  }

  /** No stop ends the first call after a failure, nor further calls before the next wait to queues that were new then. */
  #cleansUp(wait: Wait): boolean {
    let [cleansUp, isKnown, wasKnown] = [false, false, false];
    for (const { Kind, Error: error, Queue } of this.entries) {
      if (error || Kind === "timeout") [cleansUp, wasKnown] = [true, isKnown];
      else if (Kind === "sleep" || Kind === "signal" || (Kind === "call" && wasKnown)) cleansUp = false;
      isKnown ||= Kind === "call" && Queue === wait.Queue;
    }
    return cleansUp && wait.Kind === "call";
  }

  /** A signal does not overtake a stop that has come before a step. */
  #takeSignal({ Name, OtherNames = [], Stoppable }: Wait): { name: string; value: unknown } | undefined {
    const isPending = this.#stop && this.#stopPendingSince !== undefined;
    if (this.#stopBefore && isPending && Stoppable) return undefined;
    for (const [name, values] of this.#signals) {
      if ([Name, ...OtherNames].includes(name) && values.length > 0) return { name, value: values.shift() };
    }
  }

  async #endCall(call: WireEntry, children: Outgoing[], hasTimeout: boolean): Promise<void> {
    const { Name, Time } = call;
    const outcomes = this.#children.get(Name) ?? [];
    if (outcomes.length !== children.length) {
      const advice = "Give a result or an Error for each one.";
      throw invalid(`Call "${Name}" has ${children.length} children, but the option children has ${outcomes.length} for it. ${advice}`);
    }
    if (outcomes.includes(timedOut) && !hasTimeout) {
      throw invalid(`Call "${Name}" has no timeout, so its children cannot time out.`);
    }
    const ids = children.map((child) => testId(1 + this.sent.push(describeSent(child))));
    this.entries.push({ ...call, Children: ids, Hashes: children.map((child) => hashOf(child.MessageBody)) });
    for (const [Index, child] of children.entries()) {
      const end = await endOf(child, outcomes[Index]);
      this.entries.push({ Kind: "child", Name, Time, Index, MessageId: ids[Index], ...end });
    }
  }
}

async function endOf(child: Outgoing, outcome: unknown): Promise<Partial<WireEntry>> {
  if (outcome === timedOut) return { Error: "timeout" };
  if (outcome instanceof Error) return { Error: `dead: ${outcome.message}`, Technical: isUsersGiveUp(outcome) ? undefined : true };
  return { Value: (await child[origin].target.result.encode(outcome)).text };
}

export function testId(number: number): string {
  return `00000000-0000-0000-0000-${number.toString(16).padStart(12, "0")}`;
}

function copyLists(option: string, lists: Lists): Map<string, unknown[]> {
  const pairs = Object.entries(lists);
  if (!pairs.every(([, list]) => Array.isArray(list))) throw invalid(`${option} must have an array for each name, such as { name: [1] }.`);
  return new Map(pairs.map(([name, list]) => [name, [...list]]));
}
