import { describe, type Failure } from "../../errors.js";
import { logWarnings, type Warn, type WireWarning } from "../../warnings.js";
import { leaseLost, type Notice, type Plan, type Unsaved } from "../protocol.js";
import type { Lease } from "./leases.js";
import {
  type Backoff,
  describeWait,
  followUpsOf,
  isGone,
  isRejected,
  lateTargetMs,
  maySucceedLater,
  nextBackoff,
  rejectionOf,
  type SaveWrite,
} from "./rejection.js";

export interface Save {
  readonly job: Lease;
  readonly number: number;
  readonly write: SaveWrite;
  done(unsaved: Unsaved | undefined): void;
  backoff?: Backoff;
  /** From then on, a missing target of its follow-up jobs makes the job dead. */
  targetDeadline?: number;
}

export type OnResult = (failure: Failure | undefined, warnings?: WireWarning[]) => void;

interface Owner {
  plan: Plan;
  log: Warn;
  notify(notice: Notice): void;
  holds(job: Lease): boolean;
  lose(job: Lease, why: string): void;
  /** Renews the lease with more fields. */
  renew(job: Lease, fields: object, done: OnResult): void;
}

/** Saves steps, and repeats a save until the cluster has room for it and its follow-up jobs. */
export class Saves {
  isDrainOver = false;
  readonly #owner: Owner;
  readonly #waiting = new Set<Save>();

  constructor(owner: Owner) {
    this.#owner = owner;
  }

  get waitingJobs(): number {
    if (this.#waiting.size === 0) return 0;
    return new Set([...this.#waiting].map(({ job }) => job).filter(this.#owner.holds)).size;
  }

  send(save: Save): void {
    const { job, write, backoff } = save;
    const hasShownWait = backoff && followUpsOf(write);
    const Progress = hasShownWait ? (job.ownProgress ?? "") : undefined;
    this.#owner.renew(job, { ...write.fields, Progress }, (failure, warnings) => {
      logWarnings(job.messageId, warnings, this.#owner.log);
      const isStopped = failure?.code === "job_stopped" || warnings?.some(({ Code }) => Code === "job_stopped");
      if (isStopped) this.#finish(save, "rollingBack");
      else if (failure) this.#failed(save, failure);
      else this.#finish(save, undefined);
    });
  }

  /** Repeats the saves that are due. */
  check(now: number): void {
    for (const save of this.#waiting) {
      const { job, backoff } = save;
      if (!backoff || backoff.retryAt === Infinity) continue;
      if (job.isLost || !this.#owner.holds(job)) this.#finish(save, leaseLost);
      else if (now >= backoff.retryAt || this.isDrainOver) {
        backoff.retryAt = Infinity;
        this.send(save);
      }
    }
  }

  #failed(save: Save, failure: Failure): void {
    const { job, write } = save;
    if (!isRejected(write, failure)) {
      if (isGone(failure)) this.#owner.lose(job, describe(failure));
      this.#finish(save, isGone(failure) ? leaseLost : failure);
      return;
    }
    save.targetDeadline ??= performance.now() + lateTargetMs;
    if (!maySucceedLater(write, failure, save.targetDeadline)) {
      this.#finish(save, rejectionOf(write, failure, this.#owner.plan));
    } else if (this.isDrainOver) {
      this.#owner.log(`job ${job.messageId} will run its step again: ${describe(failure)}`);
      this.#finish(save, "stopping");
    } else {
      this.#wait(save, failure);
    }
  }

  #wait(save: Save, failure: Failure): void {
    const { job, write, backoff: last } = save;
    save.backoff = nextBackoff(last, write, failure, save.targetDeadline);
    this.#waiting.add(save);
    this.#owner.notify({ type: "saveWaits", number: save.number });
    if (save.backoff.report === last?.report) return;
    if (followUpsOf(write)) {
      const { text, progress } = describeWait(write, failure);
      this.#owner.log(`job ${job.messageId} has ${text}`);
      this.#owner.renew(job, { Progress: progress }, () => {});
    } else {
      this.#owner.log(`job ${job.messageId} waits for room for its step: ${describe(failure)}`);
    }
  }

  #finish(save: Save, unsaved: Unsaved | undefined): void {
    this.#waiting.delete(save);
    save.done(unsaved);
  }
}
