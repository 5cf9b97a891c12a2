import { compensatedOf, type WireCompensated } from "./compensated.js";
import { type FollowUp, origin } from "./outgoing.js";
import type { ReplayTime, RollbackFields, StepOutcome } from "./run-protocol.js";
import { decodeOrKeep } from "./steps/call-results.js";
import type { WireEntry } from "./steps/step-entry.js";
import { describeSent, type TestSend } from "./test-send.js";

/** The cluster's rules for onRollback and commit in testing.run, from one restart to the next. */
export class FakeRollback {
  /** The compensations, by the name of their step or call. */
  readonly held = new Map<string, TestSend>();
  isCommitted = false;
  #commit: WireEntry | undefined;
  readonly #entries: WireEntry[];

  constructor(entries: WireEntry[]) {
    this.#entries = entries;
  }

  get isCommitting(): boolean {
    return this.#commit !== undefined && !this.isCommitted;
  }

  get canRollBack(): boolean {
    return this.held.size > 0 && !this.#commit;
  }

  /** Returns why a step or call cannot have its options. */
  obstacle(name: string, { OnRollback }: RollbackFields): string | undefined {
    const target = (OnRollback as FollowUp | undefined)?.[origin].target;
    if (target?.kind === "topic") return "A compensation cannot go to a topic.";
    if (!this.#commit || this.#commit.Name === name || this.held.has(name)) return undefined;
    return `The job commits at "${this.#commit.Name}", so nothing later can have onRollback or commit.`;
  }

  begin(Name: string, { OnRollback, Commit, ReplayMs }: RollbackFields & ReplayTime): void {
    const Time = new Date().toISOString();
    if (OnRollback && !this.held.has(Name)) {
      this.held.set(Name, describeSent(OnRollback as FollowUp));
      this.#entries.push({ Kind: "compensation", Name, Time, ReplayMs, Queue: OnRollback.Queue, Value: OnRollback.MessageBody });
    }
    if (Commit && !this.#commit) {
      this.#commit = { Kind: "commit", Name, Time, ReplayMs };
      this.#entries.push(this.#commit);
    }
  }

  /** Returns the compensations as a rollback of this job sends them. */
  send(job: Pick<WireCompensated, "Queue" | "MessageId" | "Reason">): TestSend[] {
    return Array.from(this.held, ([Step, sent]) => {
      const records = this.#entries.filter(({ Name }) => Name === Step);
      const outcomes = records.filter(({ Kind }) => Kind === "step" || Kind === "child");
      const texts = outcomes.map(({ Value = "", Error: failure }) => (failure ? null : Value));
      const Value = texts.length === 1 ? (texts[0] ?? undefined) : undefined;
      const Values = records.some(({ Kind }) => Kind === "call") ? texts : undefined;
      const wire = { ...job, Step, Value, Values, Meta: Values ? undefined : outcomes[0]?.Meta };
      return Object.defineProperty(sent, "compensates", { value: compensatedOf(wire, decodeOrKeep) });
    });
  }

  /** Notes a saved step or a successful call. */
  end({ Name, NoEffect }: StepOutcome): void {
    if (this.#commit?.Name !== Name) return;
    if (NoEffect) {
      this.#commit.Voided = new Date().toISOString();
      this.#commit = undefined;
    } else {
      this.isCommitted = true;
      this.held.clear();
    }
  }
}
