// The one way to report a likely mistake in the user's program.

import { InvalidError } from "./errors.js";
import type { Entry } from "./message.js";
import { isFirst, isSilenced, type Warn } from "./warnings.js";

/** A mistake in strict mode. Unlike other invalid input, it fails only the attempt of a job. */
export class MistakeError extends InvalidError {}

/** Where a handler was registered: an error, whose stack is read only after a mistake, or a module. */
export type Origin = Error | string;

export interface MistakeOptions {
  /** Replaces "once for each code and place", so that a repeat needs no stack. "" logs each time. */
  once?: string;
  /** What remembers `once`. Default: the function `warn`. */
  scope?: object;
  /** The place if the user's code is not on the stack. */
  origin?: Origin | undefined;
  /** The mistake is an error outside strict mode, too. */
  isError?: boolean;
  /** A correct program can get this case of the code, so it is no error in strict mode. */
  onlyWarns?: boolean | undefined;
  /** Gets the error of strict mode where nothing may be thrown. The mistake is then logged, too. */
  fail?: ((error: MistakeError) => void) | undefined;
}

export type Report = (code: string, text: string, options?: MistakeOptions) => void;

export const isStrict = (): boolean => /^(1|true)$/i.test(process.env.FASTQUEUE_STRICT ?? "");

/** A correct program can get these warnings, so they are no errors in strict mode. */
const mayBeHarmless = ["call_order", "call_iterator", "call_items_changed", "not_executed", "pause_mixed_groups"];

/** Logs a mistake with its code and place, or throws it in strict mode. */
export function mistake(warn: Warn, code: string, text: string, options: MistakeOptions = {}): void {
  const { once, scope = warn, origin, fail } = options;
  const isError = options.isError || (isStrict() && !options.onlyWarns && !mayBeHarmless.includes(code));
  if (isSilenced(code) || (once && !isError && !isFirst(scope, `${code} ${once}`))) return;
  const place = placeOf(deepStack()) ?? placeOf(origin);
  const detail = `${text} [${code}${place ? ` at ${place}` : ""}]`;
  if (isError) {
    const error = new MistakeError({ code, detail });
    if (!fail) throw error;
    fail(error);
  }
  warn(detail, once === "" ? undefined : `${code} ${once ?? place}`);
}

/** Returns FILE:LINE of the first frame outside this library and other packages. */
export function placeOf(origin: Origin | undefined): string | undefined {
  if (typeof origin !== "object") return origin;
  const library = framesOf(deepStack())[0]?.replace(/[^/\\]*$/, "") ?? "";
  return framesOf(origin).find((one) => !one.startsWith(library) && !/^(node|native):|node_modules/.test(one));
}

function framesOf({ stack }: Error): string[] {
  const frames = String(stack).matchAll(/^ +at (?:async )?(?:.*? \()?(?:file:\/\/)?(.+?)(?:\?.*?)?(:\d+):\d+\)?$/gm);
  return Array.from(frames, ([, file, line]) => `${file}${line}`);
}

/** The library's own frames can fill the usual ten. */
function deepStack(): Error {
  const limit = Error.stackTraceLimit;
  Reflect.set(Error, "stackTraceLimit", 40);
  const error = new Error();
  Reflect.set(Error, "stackTraceLimit", limit);
  return error;
}

/** Reports the options that a send loses if it becomes a signal. */
export function checkSignalSend(entry: Entry, report: Report): void {
  if (entry.IfExists !== "signal") return;
  const rule = 'If a job has the key, a send with ifExists "signal"';
  if (entry.DelaySeconds || entry.ReadyAt) report("signal_ignores_delay", `${rule} ignores its delay. Let a delayed job make the send.`);
  if (entry.Set) report("signal_ignores_set", `${rule} does not join its set, so the set can complete early.`);
}
