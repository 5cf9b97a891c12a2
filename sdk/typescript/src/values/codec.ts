import { checkText } from "../check.js";
import { hasCode, invalid } from "../errors.js";
import { fatal } from "../verdict.js";
import { choicesFor, compareFields, withFieldsOf } from "./declared-fields.js";
import { changedNumbers, guardNumbers } from "./json.js";
import { hasHiddenFields, ReadFields } from "./read-fields.js";
import { Revival } from "./revival.js";
import { type Issue, namesOf, type Schema, type Validated } from "./schema.js";
import { copyOfPlain, isSameValue, LossError, type Parsed, restore, type Stored, write } from "./types.js";

type What = "payload" | "result" | "value";
type Maybe<T> = T | Promise<T>;

interface Traits {
  /** The cluster has a place for the types of these values. Default: true, except for results. */
  hasTypes?: boolean;
  /** The reader can have a schema with more fields. */
  isPartial?: boolean;
  /** Without a schema, the reader gets an error for a getter of a class, instead of undefined. */
  notesGetters?: boolean;
}

/** Unlike await, this stays synchronous if it can, so that concurrent sends keep their order. */
function after<T, U>(value: Maybe<T>, next: (value: T) => Maybe<U>): Maybe<U> {
  return value instanceof Promise ? value.then(next) : next(value);
}

/** What each output of a schema was read from. */
const sources = new WeakMap<object, Stored>();

/** Converts payloads, results or the values of steps and signals to text and back. Only a schema can make its methods return promises. */
export class Codec {
  readonly #what: What;
  readonly #schema: Schema | undefined;
  readonly #traits: Traits;
  readonly isText: boolean;

  constructor(what: What, isText: boolean, schema?: Schema, traits: Traits = {}) {
    if (schema !== undefined && typeof schema?.["~standard"]?.validate !== "function") {
      throw invalid(`The option ${what === "value" ? "result" : what} must be a Standard Schema, such as one of Zod or Valibot.`);
    }
    this.#what = what;
    this.isText = isText;
    this.#schema = schema;
    this.#traits = { hasTypes: what !== "result", ...traits };
  }

  get hasSchema(): boolean {
    return this.#schema !== undefined;
  }

  withoutSchema(): Codec {
    return new Codec(this.#what, this.isText);
  }

  /** The schema checks what the reader will get, so a wrong value fails here and not there. */
  encode(value: unknown): Maybe<Stored> {
    if (value === undefined && this.#what !== "payload") return after(this.#check(undefined), () => ({ text: "" }));
    if (!this.#schema) return this.#checkTypes(this.#write(value));
    return after(this.inputOf(value), (given) => {
      const parsed: Parsed = {};
      const stored = this.#write(given, parsed);
      const input = parsed.value ?? this.#inputIn(stored);
      // The schema gets its own copy, because a field that it deletes in place must still count as dropped.
      const copy = parsed.value ? copyOfPlain(input) : this.#inputIn(stored);
      return after(this.#check(copy, stored), (output) =>
        after(this.#checkRepeatable(input, output), () =>
          after(this.#withDeclaredFields(input, output, stored), (better) => this.#checkTypes(better ?? stored, output)),
        ),
      );
    });
  }

  /** Writes an input that gives the same output, but has the fields that the schema declares. Without one, it returns undefined. */
  #withDeclaredFields(input: unknown, output: unknown, stored: Stored): Maybe<Stored | undefined> {
    const drops = !this.#traits.isPartial;
    const fields = compareFields(input, output, drops);
    if (fields === "same") return undefined;
    if (fields === "more") return this.#firstWith(output, choicesFor(input, output));
    // The output can depend on a declared field that it lacks, even if no comparison shows that today.
    return after(this.#readFieldsOf(stored), (read) => {
      const isHidden = hasHiddenFields(output);
      const used = isHidden ? read.input : read.used;
      const least = withFieldsOf(output, used, (object, name) => (isHidden ? read.mayUse(object, name) : read.declares(object, name)));
      const choices = [least, used].flatMap((one) => [...choicesFor(one, output), one]);
      return this.#firstWith(output, [...choices, ...choicesFor(input, output)]);
    });
  }

  /** A schema can fail on the watching proxies, as structuredClone does. What it has read until then is still worth a try. */
  #readFieldsOf(stored: Stored): Maybe<ReadFields> {
    const read = new ReadFields(this.#inputIn(stored));
    const done = () => read;
    try {
      const validated = this.#validate(read.watched);
      return validated instanceof Promise ? validated.then(done, done) : read;
    } catch {
      return read;
    }
  }

  /** Returns the input from which a forwarded value has come, if the schema would change the value itself once more. */
  inputOf(value: unknown): Maybe<unknown> {
    const source = this.#schema && sources.get(value as object);
    if (!source) return value;
    return after(this.#firstWith(value, [value, this.#inputIn(source)]), (stored) => (stored ? this.#inputIn(stored) : value));
  }

  decode(text: string, types?: string): unknown {
    const stored = { text, types };
    const input = this.isText ? text : (restore(stored, (edited) => this.#parse(edited)) ?? this.#parse(text));
    if (!this.#schema) return input;
    return after(this.#check(input, stored), (output) => {
      if (typeof output === "object" && output !== null && !this.isText) sources.set(output, stored);
      return output;
    });
  }

  /** The cluster stores the empty text like no result. It means "" in a text queue, unless the schema rejects that. */
  async decodeMissing(): Promise<unknown> {
    if (!this.isText) return this.#check(undefined);
    try {
      return await this.#check("");
    } catch {
      return this.#check(undefined);
    }
  }

  #inputIn(stored: Stored): unknown {
    return this.isText ? stored.text : (restore(stored) ?? JSON.parse(stored.text));
  }

  #validate(value: unknown): Maybe<Validated<unknown>> {
    const validated = this.#schema?.["~standard"].validate(value) ?? { value };
    return "then" in validated ? Promise.resolve(validated) : validated;
  }

  /** Returns the output of the schema. If that rejects the input, it gets the plain JSON, with the types that it asks for. */
  #check(input: unknown, stored?: Stored): Maybe<unknown> {
    return after(this.#validate(input), (first) => {
      if (!first.issues) return first.value;
      const { issues } = first;
      if (!stored || this.isText) throw this.#mismatch(issues);
      const revival = new Revival(this.#parse(stored.text));
      const next = (validated: Validated<unknown>): unknown => {
        if (!validated.issues && revival.isConfirmedBy(validated.value)) return validated.value;
        if (!validated.issues || !revival.advance(validated.issues)) throw this.#mismatch(issues);
        return after(this.#validate(revival.value), next);
      };
      return stored.types ? after(this.#validate(revival.value), next) : next(first);
    });
  }

  /** Writes the first input for which a reader would get the output. */
  #firstWith(output: unknown, [input, ...others]: unknown[]): Maybe<Stored | undefined> {
    if (input === undefined) return undefined;
    const next = () => this.#firstWith(output, others);
    try {
      const stored = this.#write(input);
      const read = this.#check(this.#inputIn(stored), stored);
      const compare = (again: unknown) => (isSameValue(again, output) ? stored : next());
      return read instanceof Promise ? read.then(compare, next) : compare(read);
    } catch {
      return next();
    }
  }

  /** A forwarded number or string looks like any other, so nothing could keep the schema from changing it again. */
  #checkRepeatable(input: unknown, output: unknown): Maybe<void> {
    if (this.#what !== "payload" || typeof output === "object" || typeof output !== typeof input || output === input) return;
    return after(this.#validate(output), (again) => {
      if (again.issues || again.value === output) return;
      throw this.#invalid(
        "The schema would change a forwarded payload once more. Put the value into an object, or change it in your code.",
      );
    });
  }

  /** Without a place for the types, only the reader's schema can restore them. */
  #checkTypes(stored: Stored, output?: unknown): Maybe<Stored> {
    const { text, types, beyondJson } = stored;
    if (!types || this.#traits.hasTypes) return stored;
    return after(this.decode(text), (read) => {
      if (!beyondJson || (this.#schema && isSameValue(read, output))) return { text };
      const advice = this.#what === "result" ? "Declare that type in the schema of the option result" : "Use a string or an array";
      throw this.#invalid(`The ${this.#what} contains ${beyondJson}, which JSON does not have. ${advice}.`);
    });
  }

  #write(value: unknown, parsed?: Parsed): Stored {
    const notesGetters = this.#traits.notesGetters && !this.#schema;
    let stored: Stored;
    try {
      stored = this.isText ? { text: checkText(`With the option text, the ${this.#what}`, value) } : write(value, notesGetters, parsed);
    } catch (error) {
      if (hasCode(error, "invalid_payload")) throw error; // of a number that the job has received
      if (error instanceof LossError) throw this.#invalid(`The ${this.#what} ${error.message}`);
      const why = error instanceof Error ? error.message : "toJSON has failed";
      throw this.#invalid(this.isText ? why.replace("invalid: ", "") : `The ${this.#what} cannot be written as JSON: ${why}`);
    }
    if (stored.text !== undefined) return stored;
    throw this.#invalid(`The ${this.#what} has the type ${typeof value}, which JSON does not have. Use null.`);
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

  #mismatch(issues: readonly Issue[]): Error {
    const lines = issues
      .slice(0, 10)
      .map((issue) => (issue.path?.length ? `${namesOf(issue).join(".")}: ${issue.message}` : issue.message));
    return this.#invalid(`The ${this.#what} does not match its schema: ${lines.join("; ")}`);
  }

  #invalid(detail: string): Error {
    return invalid(detail, `invalid_${this.#what}`);
  }
}
