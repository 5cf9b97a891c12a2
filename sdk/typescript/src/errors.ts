/** Whether a failed call has had an effect. It is about that call only: an error of result() does not undo the send. */
export type Outcome = "not_applied" | "unknown";

/** The fields of an error. Unlike an instance of a class, they can pass between threads. */
export interface Failure {
  code: string;
  detail: string;
  status?: number;
  outcome?: Outcome;
  requestId?: string;
  retryAfter?: number;
}

/** The base of all errors of this library. */
export class FastQueueError extends Error {
  override name = "FastQueueError";
  readonly code: string;
  readonly outcome: Outcome;
  /** The HTTP status, if a node or a proxy has responded. */
  readonly status: number | undefined;
  /** Identifies the request in the logs of the nodes. */
  readonly requestId: string | undefined;

  constructor(failure: Failure) {
    super(describe(failure));
    this.code = failure.code;
    this.outcome = failure.outcome ?? "not_applied";
    this.status = failure.status;
    this.requestId = failure.requestId;
  }
}

/** An argument, a payload or a setting is not valid. */
export class InvalidError extends FastQueueError {
  override name = "InvalidError";
}

/** The credential is rejected, or lacks a right. */
export class AuthError extends FastQueueError {
  override name = "AuthError";
}

/** The queue, job, set or schedule does not exist. */
export class NotFoundError extends FastQueueError {
  override name = "NotFoundError";
}

/** The call does not fit the current state, such as a send to a sealed set. */
export class ConflictError extends FastQueueError {
  override name = "ConflictError";
}

/** The queue, or a blocking subscriber of the topic, has its maximum length. */
export class QueueFullError extends FastQueueError {
  override name = "QueueFullError";
}

/** No node has processed the call within the retry timeout. */
export class UnavailableError extends FastQueueError {
  override name = "UnavailableError";
}

/** The cluster is too old for the call. */
export class UpgradeError extends FastQueueError {
  override name = "UpgradeError";
}

/** A wait has reached its timeout. The job or set goes on. */
export class WaitTimeoutError extends FastQueueError {
  override name = "WaitTimeoutError";
}

/** A job has ended without a result. */
export class JobFailedError extends FastQueueError {
  override name = "JobFailedError";

  constructor(
    id: string,
    readonly state: "dead" | "cancelled" | "expired",
    /** The error of the last failed attempt, the cause of a rollback, or "". */
    readonly reason: string,
    /** The ID of the newer job, if `ifExists` has cancelled this one. */
    readonly replacedBy?: string,
    /** The job is cancelled, and its compensations were sent. */
    readonly rolledBack?: boolean,
  ) {
    const why = reason && (state === "dead" || rolledBack) ? `: ${reason}` : ".";
    super({
      code: "job_failed",
      detail: replacedBy
        ? `Job ${id} was replaced by the newer job ${replacedBy}. Wait for queue.job(error.replacedBy).`
        : `Job ${id} is ${state}${rolledBack ? ", and was rolled back" : ""}${why}`,
    });
  }
}

const advice: Record<string, string> = {
  unauthenticated: "Put a key from `fastqueue auth api-key create` into FASTQUEUE_API_KEY, the option apiKey, or your key file.",
  token_expired: "Put a token that changes into the file of FASTQUEUE_API_KEY_FILE or the option apiKeyFile, and replace it in time.",
  queue_not_found: "Create it with queue.create() or `fastqueue queue create`.",
  queue_full: "Send again later, or raise max_length of the queue.",
  upgrade_unfinished: "Upgrade all nodes, and wait until the level of the cluster has risen.",
  set_exists: "In a handler that can be retried, use createSet with existOk.",
  websocket_required: "Workers need a WebSocket, so let the proxy forward the header Upgrade.",
};

export function describe({ status, code, detail, outcome }: Failure): string {
  const doubt = outcome === "unknown" && "The outcome is unknown: an attempt may have had an effect.";
  const isAboutIssuer = code === "unauthenticated" && detail.includes("issuer"); // an API key is not what is missing
  const hasAdvice = /^The (topic|subscriber|limiter) |^Cannot set up |[Tt]he quota "/.test(detail);
  const text = detail.replace("with KeepSeconds, or set keep_finished", "with keep, or set keepFinished");
  return [status, `${code}:`, text, !isAboutIssuer && !hasAdvice && advice[code], doubt].filter(Boolean).join(" ");
}

/** Adds the name of a missing queue, which nodes leave out. */
export function nameQueue(failure: Failure, queue: string | undefined): Failure {
  if (failure.code !== "queue_not_found" || !queue) return failure;
  return { ...failure, detail: failure.detail.replace("Queue not found.", () => `Queue "${queue}" not found.`) };
}

export function invalid(detail: string, code = "invalid"): InvalidError {
  return new InvalidError({ code, detail });
}

export function toError(failure: Failure): FastQueueError {
  const { code, status = 0 } = failure;
  if (code === "upgrade_unfinished") return new UpgradeError(failure);
  if (code === "queue_full") return new QueueFullError(failure);
  if (isWrongAddress(failure)) return new InvalidError(failure);
  if (isTemporary(failure)) return new UnavailableError(failure);
  if (status === 401 || status === 403) return new AuthError(failure);
  if (status === 404) return new NotFoundError(failure);
  return status === 409 ? new ConflictError(failure) : new InvalidError(failure);
}

/** Reports whether the same call can succeed later or at another node. */
export function isTemporary({ code, status = 0 }: Failure): boolean {
  return code === "unavailable" || code === "busy" || status >= 500;
}

/** A node also sends 431 without JSON. */
export function meansTooLarge(status: number | undefined): boolean {
  return status === 413 || status === 431;
}

/** Reports whether the address or the TLS settings need a change. */
export function isWrongAddress({ code, status }: Failure): boolean {
  return code === "tls" || (code === "bad_response" && !meansTooLarge(status));
}

export function hasCode(error: unknown, code: string): error is FastQueueError {
  return error instanceof FastQueueError && error.code === code;
}
