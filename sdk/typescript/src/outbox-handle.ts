import { type Action, cancelAction, recordAction, signalAction, stopAction } from "./actions.js";
import { checkOptions } from "./check.js";
import { invalid } from "./errors.js";
import { isDryRun } from "./net/dry-run.js";
import { type Outbox, prepareRow } from "./outbox-table.js";

const maxSignalBytes = 256 * 1024;

/**
 * Inserts actions for the job of a key into your transaction. After the commit, `fastqueue relay`
 * applies the sends and actions of that key in their order.
 */
export class OutboxHandle {
  readonly #outbox: Outbox;
  readonly #key: string;
  readonly #group: string | undefined;

  /** @internal */
  constructor(outbox: Outbox, key: string, group: string | undefined) {
    this.#outbox = outbox;
    this.#key = key;
    this.#group = group;
  }

  /** Gives a value to `job.waitFor(name)`. If the key has no job by then, the relay marks the row as rejected. */
  async signal(name: string, value?: unknown): Promise<void> {
    const signal = signalAction(name, value);
    // A node checks this for a direct call, but would see the row only after the commit.
    const size = Buffer.byteLength(signal.body);
    if (size > maxSignalBytes) throw invalid(`The value of the signal has ${size} bytes, and the limit is ${maxSignalBytes}.`);
    await this.#insert(signal);
  }

  /** Asks the job to end, if there is one. The relay needs --allow-cancel. */
  async stop(
    reason = "",
    options: {
      /** If the job's commit has begun, the job continues. Default: false. */
      beforeCommit?: boolean | undefined;
    } = {},
  ): Promise<void> {
    checkOptions(options, ["beforeCommit"]);
    await this.#insert(stopAction(reason, options.beforeCommit));
  }

  /** Deletes the job, if there is one. The relay needs --allow-cancel. */
  cancel(): Promise<void>;
  async cancel(options?: object): Promise<void> {
    if (options?.constructor === Object && Object.keys(options).length > 0) {
      throw invalid("A cancel through the outbox takes no options. For force or keepSignals, cancel the job directly.");
    }
    await this.#insert(cancelAction);
  }

  /** Nothing is awaited before the insert, because a ROLLBACK could overtake it. */
  async #insert(action: Action): Promise<void> {
    const { body, ...fields } = action;
    const options = { MessageDeduplicationId: this.#key, MessageGroupId: this.#group || undefined, ...fields };
    const insert = prepareRow(this.#outbox, { MessageBody: body, options });
    const isRecorded = recordAction({ queue: this.#outbox.queue, key: this.#key }, action);
    if (!isRecorded && !isDryRun()) await insert();
  }
}
