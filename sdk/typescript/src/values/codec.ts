import { checkText } from "../check.js";
import { hasCode, invalid } from "../errors.js";
import { type MistakeOptions, mistake } from "../mistakes.js";
import { fatal } from "../verdict.js";
import { type Warn, warnConsole } from "../warnings.js";
import { changedNumbers, guardNumbers, type Loss, lostInText } from "./json.js";
import type { Schema, Validated } from "./schema.js";
import { type Change, changesOf, effects, findUnstable, isCompared, isSecret } from "./schema-changes.js";

type What = "payload" | "result" | "value";

/** Unlike await, this stays synchronous if it can, so that concurrent sends keep their order. */
function after<T, U>(value: T | Promise<T>, next: (value: T) => U | Promise<U>): U | Promise<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** Converts payloads, results or the values of steps and signals to text and back. Only a schema can make its methods return promises. */
export class Codec {
  readonly #what: What;
  readonly #isText: boolean;
  readonly #schema: Schema | undefined;
  readonly #warn: Warn;

  constructor(what: What, isText: boolean, schema?: Schema, warn: Warn = warnConsole) {
    if (schema !== undefined && typeof schema?.["~standard"]?.validate !== "function") {
      throw invalid(`The option ${what === "value" ? "result" : what} must be a Standard Schema, such as one of Zod or Valibot.`);
    }
    this.#what = what;
    this.#isText = isText;
    this.#schema = schema;
    this.#warn = warn;
  }

  get hasSchema(): boolean {
    return this.#schema !== undefined;
  }

  get isText(): boolean {
    return this.#isText;
  }

  withoutSchema(): Codec {
    return new Codec(this.#what, this.#isText, undefined, this.#warn);
  }

  /** The schema checks what the reader will get, so a Date that JSON turns into a string fails here and not there. */
  encode(value: unknown, options?: MistakeOptions): string | Promise<string> {
    const isMissing = value === undefined && this.#what !== "payload";
    const text = isMissing ? "" : this.#stringify(value, options);
    if (!this.#schema) return text;
    const checked = isMissing ? this.#validate(undefined) : this.decode(text);
    if (isMissing || !isCompared()) return after(checked, () => text);
    const change = after(checked, (output) => this.#findChange(text, output));
    return after(change, (found) => {
      if (!found) return text;
      const what = `The schema of the ${this.#what} ${found.kind} ${found.path ? `the field ${found.path}` : "the value"}`;
      mistake(this.#warn, "schema_changes_value", `${what}, ${effects[found.kind]}`, options);
      return text;
    });
  }

  /** The value is valid, so an error in a getter or in the second run of the schema must not reject it. */
  #findChange(text: string, output: unknown): Change | undefined | Promise<Change | undefined> {
    try {
      const stored = this.#isText ? text : JSON.parse(text);
      const changes = changesOf(stored, output);
      const secret = changes.find(isSecret);
      if (secret || changes.length === 0) return secret;
      const found = after(
        this.decode(text),
        (again) => findUnstable(changes, changesOf(stored, again)) ?? this.#findRepeated(changes, output),
      );
      return found instanceof Promise ? found.catch(() => undefined) : found;
    } catch {
      return undefined;
    }
  }

  /** Finds what changes again in a forwarded value. The value of a step passes its schema only once. */
  #findRepeated(changes: Change[], output: unknown): Change | undefined | Promise<Change | undefined> {
    if (this.#what === "value" || !changes.some(({ kind }) => kind === "changes")) return undefined;
    const forwarded = JSON.stringify(output);
    const again = this.#validate(JSON.parse(forwarded));
    return after(again, (value) => changesOf(JSON.parse(forwarded), value).find(({ kind }) => kind === "changes"));
  }

  decode(text: string): unknown {
    return this.#validate(this.#isText ? text : this.#parse(text));
  }

  /** The cluster stores the empty text like no result. It means "" in a text queue, unless the schema rejects that. */
  async decodeMissing(): Promise<unknown> {
    if (!this.#isText) return this.#validate(undefined);
    try {
      return await this.#validate("");
    } catch {
      return this.#validate(undefined);
    }
  }

  #validate(value: unknown): unknown {
    if (!this.#schema) return value;
    const validated = this.#schema["~standard"].validate(value);
    return "then" in validated ? Promise.resolve(validated).then((v) => this.#accept(v)) : this.#accept(validated);
  }

  #stringify(value: unknown, options?: MistakeOptions): string {
    let text: string | undefined;
    try {
      text = this.#isText ? checkText(`With the option text, the ${this.#what}`, value) : JSON.stringify(value);
    } catch (error) {
      if (hasCode(error, "invalid_payload")) throw error; // of a number that the job has received
      const why = error instanceof Error ? error.message : "toJSON has failed";
      throw this.#invalid(this.#isText ? why.replace("invalid: ", "") : `The ${this.#what} cannot be written as JSON: ${why}`);
    }
    if (text === undefined) throw this.#invalid(`The ${this.#what} has the type ${typeof value}, which JSON does not have. Use null.`);
    if (!this.#isText) for (const loss of lostInText(value, text, this.#what === "value")) this.#report(loss, options);
    return text;
  }

  #report({ name, isRejected }: Loss, options?: MistakeOptions): void {
    let advice = ", which JSON does not have. Use null, a string or an array.";
    if (name === "a Promise") advice = ". Add await, or await Promise.all for a list.";
    if (name === "a Response") advice = ". Use its status, or await its json() or text().";
    const text = `The ${this.#what} contains ${name}${advice}`;
    if (isRejected) throw this.#invalid(text);
    mistake(this.#warn, "value_changes", `${text} It arrives as null or as a plain object.`, { ...options, once: text });
  }

  #parse(text: string): unknown {
    let value: unknown;
    try {
      value = JSON.parse(text);
    } catch (error) {
      const advice = this.#what === "value" ? "" : " For plain text, open the queue with the option { text: true }.";
      throw this.#invalid(`The ${this.#what} is not JSON: ${(error as Error).message}.${advice}`);
    }
    const changed = changedNumbers(text);
    return changed ? guardNumbers(value, changed, (number) => this.#rejectNumber(number)) : value;
  }

  /** A handler that reads the number gives up, because each attempt would fail. */
  #rejectNumber(text: string): never {
    const advice = `Send it as a string${this.#what === "value" ? "" : ", or open the queue with the option { text: true }"}.`;
    const error = this.#invalid(`The ${this.#what} contains the number ${text.slice(0, 40)}, which JavaScript would change. ${advice}`);
    if (this.#what !== "result") error.cause = fatal(error.message);
    throw error;
  }

  #accept(validated: Validated<unknown>): unknown {
    if (!validated.issues) return validated.value;
    const issues = validated.issues.slice(0, 10).map(({ path, message }) => {
      const names = Array.from(path ?? [], (part) => String(typeof part === "object" ? part.key : part));
      return names.length > 0 ? `${names.join(".")}: ${message}` : message;
    });
    throw this.#invalid(`The ${this.#what} does not match its schema: ${issues.join("; ")}`);
  }

  #invalid(detail: string): Error {
    return invalid(detail, `invalid_${this.#what}`);
  }
}
