import { checkNumber, checkOptions, checkStepName } from "./check.js";
import type { Restart, ReturnFields, StepWrite, Try } from "./engine/protocol.js";
import { invalid } from "./errors.js";
import { type FollowUp, type Outgoing, origin } from "./outgoing.js";
import { hashOf } from "./steps/call-items.js";
import type { WireEntry } from "./steps/step-entry.js";
import { describeSent, type TestSend } from "./test-send.js";
import { timedOut } from "./timed-out.js";
import { Codec } from "./values/codec.js";

type Lists = Record<string, readonly unknown[]>;

interface Script {
  signals?: Lists;
  children?: Lists;
  stop?: { at: string; reason?: string };
  maxRestarts?: number;
}

/** Stands in for the cluster, the clock, the producers and the other workers in testing.run. */
export class World {
  readonly entries: WireEntry[] = [];
  readonly tries = new Map<string, Try>();
  readonly sent: TestSend[] = [];
  readonly followUps: TestSend[] = [];
  restarts = 0;
  readonly #maxRestarts: number;
  /** Until it is recorded. */
  #stop: Script["stop"];
  /** The number of restarts when the job reached the place of the stop. */
  #stopPendingSince: number | undefined;
  readonly #signals: Map<string, unknown[]>;
  readonly #children: Map<string, unknown[]>;

  constructor({ signals = {}, children = {}, stop, maxRestarts = 100 }: Script) {
    if (stop !== undefined) {
      checkOptions(stop, ["at", "reason"]);
      checkStepName(stop.at);
    }
    this.#stop = stop;
    this.#maxRestarts = checkNumber("maxRestarts", maxRestarts, 0, Infinity);
    this.#signals = copyLists("signals", signals);
    this.#children = copyLists("children", children);
  }

  save(write: StepWrite): void {
    if ("Try" in write) this.tries.set(write.Try.Name, write.Try);
    else this.entries.push({ Kind: "step", Time: new Date().toISOString(), ...write.Step, Sent: write.Send?.length });
    this.send(write.Send);
  }

  send(followUps: { Queue: string }[] = []): void {
    this.followUps.push(...(followUps as FollowUp[]).map(describeSent));
  }

  /** Returns false if the stop takes the place of the restart. A pending stop lets one restart pass. */
  restart({ Send }: Restart): boolean {
    const hasPassedOne = this.restarts > (this.#stopPendingSince ?? Infinity);
    if (this.#recordStop("restart", "restart", hasPassedOne || this.#stop?.at === "restart")) return false;
    if (++this.restarts > this.#maxRestarts) {
      const advice = "End its loop, give the option stop, or raise maxRestarts.";
      throw invalid(`The job restarts more than ${this.#maxRestarts} times. ${advice}`);
    }
    this.entries.length = 0;
    this.tries.clear();
    this.send(Send);
    return true;
  }

  /** Reports whether the stop ends what the job has reached. */
  #recordStop(Ends: WireEntry["Ends"], Name: string, isStoppable: boolean, otherNames: string[] = []): boolean {
    if (!this.#stop) return false;
    const { at, reason } = this.#stop;
    if (at === Name || otherNames.includes(at)) this.#stopPendingSince ??= this.restarts;
    if (this.#stopPendingSince === undefined || !isStoppable) return false;
    this.entries.push({ Kind: "stop", Name, Time: new Date().toISOString(), Ends, Value: reason });
    this.#stop = undefined;
    return true;
  }

  /** Adds the entries that a cluster would add by the end of a wait, if the return has one. */
  async endWait({ Wait, DelaySeconds = 0 }: ReturnFields): Promise<void> {
    if (!Wait) return;
    const entry = { Kind: Wait.Kind, Name: Wait.Name, Time: new Date().toISOString() };
    const names = Wait.Kind === "signal" ? [Wait.Name, ...(Wait.OtherNames ?? [])] : [];
    for (const [Name, values] of this.#signals) {
      if (!names.includes(Name) || values.length === 0) continue;
      const Value = await new Codec("value", false).encode(values.shift());
      this.entries.push({ ...entry, Name, Value });
      return;
    }
    if (this.#recordStop(Wait.Kind, Wait.Name, Wait.Stoppable === true, Wait.OtherNames)) return;
    if (Wait.Kind === "call") {
      await this.#endCall({ ...entry, Queue: Wait.Queue }, Wait.Children as Outgoing[], DelaySeconds > 0);
    } else {
      const Time = new Date(Date.parse(entry.Time) + 1000 * DelaySeconds).toISOString();
      this.entries.push({ ...entry, Kind: Wait.Kind === "sleep" ? "sleep" : "timeout", Began: entry.Time, Time });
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
  if (outcome instanceof Error) return { Error: `dead: ${outcome.message}` };
  return { Value: await child[origin].target.result.encode(outcome) };
}

export function testId(number: number): string {
  return `00000000-0000-0000-0000-${number.toString(16).padStart(12, "0")}`;
}

function copyLists(option: string, lists: Lists): Map<string, unknown[]> {
  const pairs = Object.entries(lists);
  if (!pairs.every(([, list]) => Array.isArray(list))) throw invalid(`${option} must have an array for each name, such as { name: [1] }.`);
  return new Map(pairs.map(([name, list]) => [name, [...list]]));
}
