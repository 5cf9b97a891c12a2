/** @internal All copies of the package share this key. */
export const verdictKey = Symbol.for("fastqueue.verdict");

/** @internal */
export const fatalKey = Symbol.for("fastqueue.fatal");

/** Throw this to make the job dead at once, because another attempt would fail, too. */
export class GiveUp extends Error {
  override name = "GiveUp";

  constructor(readonly reason: string | Error = "the job gave up") {
    super(reason instanceof Error ? reason.message : reason);
  }

  /** @internal */
  get [verdictKey](): string {
    return "GiveUp";
  }
}

/** @internal Returns a GiveUp that the library has decided. It neither rolls back nor says that a commit had no effect. */
export function fatal(reason: string | Error): GiveUp {
  return Object.defineProperty(new GiveUp(reason), fatalKey, {});
}
