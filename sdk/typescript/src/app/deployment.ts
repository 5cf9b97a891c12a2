import type { Client } from "../client.js";
import { FastQueueError, hasCode, invalid, UnavailableError } from "../errors.js";
import { camelCase, type Http, pathOf } from "../net/http.js";
import type { QueueDetails } from "../queue-details.js";
import type { QueueSettings } from "../queue-settings.js";
import { checkTrust, differences } from "../queue-setup.js";
import type { Logger } from "../settings.js";
import { checkLimiterOfBatch } from "./batches.js";
import { type Declared, missingRemote } from "./declared.js";
import { type Schedule, scheduleOf, tagName, tagOf } from "./settings.js";

/** An App with its client. Each declaration comes after those that it refers to. */
export interface Declarations {
  app: string;
  client: Client;
  all: Declared[];
}

/** A send creates queues and subscriptions, a worker also schedules, and only sync changes them. */
type Mode = "send" | "work" | "sync";

/** These tags mark what sync has ended or paused. Only a later sync undoes that, and never an older worker. */
const endedTag = (topic: string) => `fastqueue.ended.${topic}`;
const pausedTag = "fastqueue.paused";

/** One comparison of an App with its cluster. */
export class Deployment {
  readonly #changes: string[] = [];
  readonly #declared: Declarations;
  readonly #mode: Mode;
  readonly #http: Http;
  readonly #warn: (text: string) => void;
  #schedules: Schedule[] = [];

  constructor(declared: Declarations, mode: Mode, logger?: Logger) {
    const { connection } = declared.client.queue(declared.app).parts;
    this.#declared = declared;
    this.#mode = mode;
    this.#http = connection.http;
    this.#warn = (text) => (logger ?? connection.logger).warn(`fastqueue: ${text}`);
  }

  /** Returns a line for each change. Trouble is an error only for the `needed` queues, their limiters, and subscribers. */
  async run(needed: Declared[], { prune = false, skipSchedules = false } = {}): Promise<string[]> {
    if (this.#mode !== "send") this.#schedules = await this.#read("/schedules", "schedules");
    // The jobs of a worker can publish to any topic of the App.
    const targets = (this.#mode === "send" ? needed : this.#declared.all).map((one) => one.name);
    for (const one of this.#declared.all) {
      const isNeeded = needed.includes(one) && one.kind !== "remote";
      const isSubscriber = one.settings.topics?.some((topic) => targets.includes(topic)) ?? false;
      const isNeededLimiter = needed.some(({ settings }) => settings.limitedBy === one.name);
      try {
        const actual = await this.#deploy(one, isNeeded, isSubscriber);
        if (isNeeded && this.#mode !== "send") await this.#checkBatch(one);
        if (isNeeded && one.kind === "job" && this.#mode !== "send" && !skipSchedules) {
          await this.#deploySchedule(one, Boolean(actual?.tags?.[pausedTag]));
        }
      } catch (error) {
        if (!(error instanceof FastQueueError) || error instanceof UnavailableError) throw error;
        const advice = " Check the API key, or let an operator give the output of app.export() to `fastqueue apply -f -`.";
        error.message = `${one.name} cannot be set up: ${error.message}${error.code === "forbidden" ? advice : ""}`;
        if (isNeeded || isSubscriber || isNeededLimiter) throw error;
        this.#warn(error.message);
      }
    }
    if (this.#mode !== "send") await this.#findUnhandled(prune);
    return this.#changes;
  }

  /** Skips a limiter of another program that the API key may not read. */
  async #checkBatch(one: Declared): Promise<void> {
    const { limitedBy } = one.settings;
    if (!one.batch || !limitedBy) return;
    const own = this.#declared.all.find(({ name }) => name === limitedBy);
    const foreign = this.#declared.client.queue(limitedBy);
    const limiter = own?.settings ?? (await foreign.details().catch(() => ({})));
    checkLimiterOfBatch(one, one.batch.plan, limiter, this.#warn);
  }

  /** Returns the details of a queue that has existed before. */
  async #deploy(one: Declared, isNeeded: boolean, isSubscriber: boolean): Promise<QueueDetails | undefined> {
    let actual: QueueDetails | undefined;
    try {
      actual = await one.queue.details();
    } catch (error) {
      if (hasCode(error, "forbidden") && (!isNeeded || this.#mode === "send")) {
        if (isSubscriber && this.#mode === "send" && !one.hasWarned) {
          one.hasWarned = true;
          this.#warn(`the API key may not read ${one.name}, which misses messages unless sync or its worker has set it up.`);
        }
        return;
      }
      if (!hasCode(error, "queue_not_found")) throw error;
    }
    if (one.kind === "remote") {
      if (!actual && this.#mode !== "send") this.#warn(missingRemote(one.name));
      return;
    }
    if (actual) await this.#compare(one, actual);
    else await this.#change(`created queue ${one.name}`, one.queue.create(one.settings));
    return actual;
  }

  async #compare({ name, queue, settings }: Declared, actual: QueueDetails): Promise<void> {
    checkTrust(actual);
    const { topic = false, fifo = false, limiter = false, topics = [], ...wanted } = settings;
    const [fixed] = differences({ topic, fifo, limiter }, actual);
    if (fixed) throw invalid(`${fixed}, and this setting can never change. Choose another name, or delete the queue.`);
    if (actual.onDead?.startsWith(`${this.#declared.app}.`)) wanted.onDead ??= "";
    if (actual.limitedBy?.startsWith(`${this.#declared.app}.`)) wanted.limitedBy ??= "";
    await this.#reconcile(`queue ${name}`, wanted, actual, (changed) => queue.update(changed));
    if (this.#mode === "work" && wanted.limitedBy && wanted.limitedBy !== actual.limitedBy) {
      this.#warn(`until you run app.sync(), the jobs of ${name} run without the limits of ${wanted.limitedBy}.`);
    }
    await this.#subscribe(actual, topics);
  }

  /** Sync sets the topics of a queue. Workers and senders only add topics. */
  async #subscribe({ name, tags, topics: old = [], blocksTopics }: QueueDetails, wanted: string[]): Promise<void> {
    const isSync = this.#mode === "sync";
    const ended = wanted.filter((one) => tags?.[endedTag(one)]);
    const topics = isSync ? wanted : [...new Set([...old, ...wanted.filter((one) => !ended.includes(one))])].sort();
    const body = {
      topics,
      // An update of the topics would otherwise make all subscriptions blocking.
      nonblocking_topics: topics.filter((one) => old.includes(one) && !blocksTopics?.includes(one)),
      tags: Object.fromEntries(old.filter((one) => !topics.includes(one)).map((one) => [endedTag(one), "sync"])),
      remove_tags: isSync ? ended.map(endedTag) : [],
    };
    if (topics.join() !== old.join() || body.remove_tags.length > 0) {
      await this.#change(`queue ${name}: set topics to ${JSON.stringify(topics)}`, this.#patch("queues", name, body));
    }
    this.#listDifferences(`queue ${name}`, { topics: wanted }, { topics });
  }

  async #deploySchedule(one: Declared, isPausedBySync: boolean): Promise<void> {
    const { name } = one;
    const wanted = scheduleOf(one);
    const isOwn = (schedule: Schedule) => schedule.name === name && schedule.queue === name;
    let actual = this.#schedules.find(isOwn);
    if (!wanted) return this.#pauseSchedule(name);
    try {
      const call = { method: "POST", path: "/schedules", body: wanted } as const;
      if (!actual) await this.#change(`created schedule ${name}`, this.#http.call(call));
      actual ??= wanted;
    } catch (error) {
      if (!hasCode(error, "schedule_exists")) throw error;
      actual = (await this.#read<Schedule[]>("/schedules", "schedules")).find(isOwn);
    }
    if (!actual) throw invalid(`The schedule ${name} belongs to another queue. Delete that schedule, or rename the job.`);
    if (isPausedBySync) wanted.paused = false;
    else if (actual.paused) this.#warn(`schedule ${name} is paused. Resume it with \`fastqueue schedule resume ${name}\`.`);
    await this.#updateSchedule(actual, wanted);
    if (isPausedBySync && this.#mode === "sync") await this.#patch("queues", name, { remove_tags: [pausedTag] });
  }

  /** Leaves out the schedules that an operator has made. */
  #runningSchedule(name: string): Schedule | undefined {
    const actual = this.#schedules.find((one) => one.name === name && one.queue === name);
    return actual?.message.MessageDeduplicationId === "cron" && !actual.paused ? actual : undefined;
  }

  async #pauseSchedule(name: string): Promise<void> {
    const actual = this.#runningSchedule(name);
    if (!actual) return;
    // The tag comes first, so that the next sync can finish an interrupted one.
    if (this.#mode === "sync") await this.#patch("queues", name, { tags: { [pausedTag]: "sync" } });
    await this.#updateSchedule(actual, { paused: true });
  }

  #updateSchedule(actual: Schedule, wanted: Partial<Schedule>): Promise<void> {
    const update = (body: object) => this.#patch("schedules", actual.name, body);
    return this.#reconcile(`schedule ${actual.name}`, wanted, actual, update);
  }

  /** Sync applies the fields that differ, and a worker lists them. */
  async #reconcile(what: string, wanted: object, actual: object, update: (changed: QueueSettings) => Promise<unknown>): Promise<void> {
    const changed = Object.entries(wanted).filter(([name, value]) => differences({ [name]: value }, actual).length > 0);
    if (changed.length === 0) return;
    this.#listDifferences(what, wanted, actual);
    if (this.#mode !== "sync") return;
    await update(Object.fromEntries(changed));
    for (const [name, value] of changed) this.#changes.push(`${what}: set ${name} to ${JSON.stringify(value)}`);
  }

  #listDifferences(what: string, wanted: object, actual: object): void {
    const text = differences(wanted, actual).join("; ");
    if (text && this.#mode === "work") this.#warn(`${what} differs from the code: ${text}. Run app.sync().`);
  }

  /** Returns the queues with the App's tag that the code does not declare. */
  async undeclared(): Promise<QueueDetails[]> {
    const { app, all } = this.#declared;
    const path = `/queues?details=true&tag=${encodeURIComponent(`${tagName}=${tagOf(app)}`)}`;
    const queues = (await this.#read<object[]>(path, "queues")).map((fields) => camelCase<QueueDetails>(fields));
    return queues.filter(({ name }) => !all.some((one) => one.name === name));
  }

  async #findUnhandled(prune: boolean): Promise<void> {
    for (const actual of await this.undeclared()) {
      const { name, messageCount, dead } = actual;
      const problem = `queue ${name} has ${messageCount - dead} open jobs and no handler.`;
      if (prune) {
        await this.#subscribe(actual, []);
        await this.#pauseSchedule(name);
      }
      const unless = this.#mode === "work" ? ", unless a newer version has declared the queue" : "";
      if (!prune && (actual.topics?.length || this.#runningSchedule(name))) {
        const advice = "Declare a job with the old name, or run app.sync({ prune: true })";
        this.#warn(`${problem} Its subscriptions and schedule still run. ${advice}${unless}.`);
      } else if (!prune || messageCount > dead) {
        this.#warn(`${problem} Declare a job with the old name to run them, or delete the queue${unless}.`);
      }
    }
  }

  #patch(kind: "queues" | "schedules", name: string, body: object): Promise<unknown> {
    return this.#http.call({ method: "PATCH", path: pathOf(kind, name), body });
  }

  async #change(line: string, request: Promise<unknown>): Promise<void> {
    await request;
    this.#changes.push(line);
  }

  async #read<T>(path: string, expect: string): Promise<T> {
    const response = await this.#http.call<Record<string, T>>({ method: "GET", path, expect, isRead: true });
    return response[expect] as T;
  }
}
