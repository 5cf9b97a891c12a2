import type { Client } from "../client.js";
import { BatchCall, type BatchHandler } from "../engine/batch-call.js";
import { invalid, UnavailableError } from "../errors.js";
import type { Job } from "../job.js";
import { SharedLifespan } from "../lifespan.js";
import { isModule, type Module } from "../module.js";
import type { Saved } from "../steps/step.js";
import { type Warn, warnOnce } from "../warnings.js";
import { planOf } from "../work-options.js";
import { batchPlanOf } from "./batches.js";
import { boundClient, defaultClient } from "./binding.js";
import { checked, checkQueueName, checkTogether } from "./checks.js";
import { AppJob, AppTopic, Declared, type Owner } from "./declared.js";
import { DefinedJob } from "./defined.js";
import { Deployment } from "./deployment.js";
import { AppLimiter } from "./limiter.js";
import type {
  AppCheckOptions,
  AppOptions,
  AppWorkOptions,
  BatchOptions,
  JobOptions,
  LimiterOptions,
  RemoteOptions,
  TopicOptions,
} from "./options.js";
import { checkApp } from "./replay-check.js";
import { exportOf, optionNames, settingsOf, withDefaults } from "./settings.js";
import { noNodeAdvice, workApp } from "./work.js";

// biome-ignore lint/suspicious/noConfusingVoidType: void lets send() omit its argument
type None = null | void;
type Handler<In, Sent, Returned> = ((job: Job<In, NoInfer<Sent>>) => Returned | PromiseLike<Returned>) | Module;
type Results<Returned> = None | readonly (Returned | Error)[];
type Fulfilled<T> = T extends PromiseFulfilledResult<infer Value> ? Value : Exclude<T, PromiseRejectedResult>;
type HandlerOfBatch<In, Returned> = (jobs: Job<In>[]) => Results<Returned> | PromiseLike<Results<Returned>>;

/** Declares each job type once, with its queue, settings and handler. Declaring makes no request. */
export class App {
  readonly name: string;
  readonly #defaults: JobOptions;
  readonly #all: Declared[] = [];
  #client: Client | undefined;
  #deployment: Deployment | undefined;
  /** How each running worker learns of a job type. */
  readonly #workers = new Set<(job: Declared) => void>();
  readonly #owner: Owner;

  constructor(name: string, options: AppOptions = {}) {
    this.name = checkQueueName(name);
    const { client, lifespan, ...defaults } = checked("App", options, optionNames.app);
    this.#client = client;
    this.#defaults = defaults;
    this.#owner = {
      lifespan: new SharedLifespan(lifespan),
      warn: (text, once) => this.#warner()(text, once),
      client: () => this.client,
      hasOwnClient: client !== undefined,
      offer: (job) => {
        for (const addJob of this.#workers) addJob(job);
      },
      whenReady: (queue, outdated) => this.#currentDeployment().whenReady(queue, outdated),
    };
  }

  /** The client that the App uses, for the lower level. */
  get client(): Client {
    const bound = boundClient();
    if (bound) return bound;
    this.#client ??= defaultClient();
    return this.#client;
  }

  /** Declares a job type with the queue `<app>.<name>`. A module runs in child processes. */
  job<In = None, Returned = unknown>(name: string, handler: Handler<In, In, Returned>): AppJob<In, Saved<Returned>>;
  /** Declares a job type whose handler must return what the schema `result` accepts. */
  job<In = None, Returned = unknown, Sent = In, Out = Returned>(
    name: string,
    options: JobOptions<In, Returned, Sent, Out> & Record<"result", object>,
    handler: Handler<In, Sent, NoInfer<Returned>>,
  ): AppJob<In, Out, Sent>;
  /** Declares a job type with options. The payload's type comes from `payload`, `on` or the handler. */
  job<In = None, Returned = unknown, Sent = In>(
    name: string,
    options: JobOptions<In, unknown, Sent> & Partial<Record<"result", undefined>>,
    handler: Handler<In, Sent, Returned>,
  ): AppJob<In, Saved<Returned>, Sent>;
  job(name: string, second: unknown, third?: unknown): unknown {
    const lacksOptions = third === undefined && (typeof second === "function" || isModule(second));
    const [given, handler] = lacksOptions ? [{}, second] : [second as JobOptions, third];
    return this.#addJob(this.#queueName(name), given, handler);
  }

  /** Declares a job type without its handler, whose results the schema `result` must accept. */
  define<In = None, Returned = unknown, Sent = In, Out = Returned>(
    name: string,
    options: JobOptions<In, Returned, Sent, Out> & Record<"result", object>,
  ): DefinedJob<In, Out, Sent, Returned>;
  /** Declares a job type without its handler, so that senders need not import it. The worker calls `handle`. */
  define<In = None, Returned = unknown, Sent = In>(
    name: string,
    options?: JobOptions<In, unknown, Sent> & Partial<Record<"result", undefined>>,
  ): DefinedJob<In, Saved<Returned>, Sent, Returned>;
  define(name: string, given: unknown = {}): unknown {
    const queue = this.#queueName(name);
    // The options are checked as for any function.
    const options = this.#jobOptions(queue, given as JobOptions, () => {});
    return this.#add(new DefinedJob(this.#owner, "job", queue, options));
  }

  /** Declares a batch handler whose results the schema `result` must accept. */
  batch<In = None, Returned = unknown, Sent = In, Out = Returned>(
    name: string,
    options: BatchOptions & JobOptions<In, Returned, Sent, Out> & Record<"result", object>,
    handler: HandlerOfBatch<In, NoInfer<Returned | PromiseSettledResult<Returned>>>,
  ): AppJob<In, Out, Sent>;
  /** Declares a job type whose handler gets many jobs at once. It returns nothing, or a result or an Error for each. */
  batch<In = None, Returned = unknown, Sent = In>(
    name: string,
    options: BatchOptions & JobOptions<In, unknown, Sent> & Partial<Record<"result", undefined>>,
    handler: HandlerOfBatch<In, Returned>,
  ): AppJob<In, Saved<Exclude<Fulfilled<Awaited<Returned>>, Error>>, Sent>;
  batch(name: string, given: BatchOptions, handler: BatchHandler): unknown {
    const queue = this.#queueName(name);
    const all = {
      concurrency: 2,
      ...checked(queue, given, ["size", "byGroup", ...optionNames.job], ["wait", "middleware"]),
    };
    if (typeof handler !== "function" || "processes" in all) throw invalid(`${queue}: a batch needs a function, without processes.`);
    const plan = batchPlanOf(queue, { ...this.#defaults, ...all }, this.#warner());
    const { size: _size, wait: _wait, byGroup: _byGroup, middleware, ...options } = all;
    const added = this.#addJob(queue, options, (job: Job) => new BatchCall(handler, 1).join(0, job));
    added.batch = { plan, handler, skipsMiddleware: middleware !== undefined };
    return added;
  }

  #addJob(queue: string, given: JobOptions, handler: unknown): AppJob {
    const options = this.#jobOptions(queue, given, handler);
    const added = this.#add(Object.assign(new AppJob(this.#owner, "job", queue, options), { handler }));
    this.#owner.offer(added);
    return added;
  }

  #jobOptions(queue: string, given: JobOptions, handler: unknown): JobOptions {
    const options = withDefaults(checked(queue, given, optionNames.job), this.#defaults, handler);
    const schemas = new Set(options.on?.flatMap((topic) => (typeof topic === "string" ? [] : [topic.schema])));
    if (options.on?.some((one) => one instanceof AppJob)) throw invalid(`${queue}: on takes topics, not jobs. Use app.topic.`);
    if (!options.payload && schemas.size > 1) throw invalid(`${queue}: its topics have different schemas. Give it the option payload.`);
    options.payload ??= [...schemas][0];
    checkTogether(queue, options);
    planOf(queue, handler, options, {});
    if (options.onDead) Object.assign(options.onDead, { takesDead: true });
    return options;
  }

  /** Declares the topic `<app>.<name>`. Jobs subscribe with the option `on`. It has the App's `labels`, unless you give it others. */
  topic<In = None, Sent = In>(name: string, options: TopicOptions<In, Sent> = {}): AppTopic<In, Sent> {
    const queue = this.#queueName(name);
    const own = checked(queue, options as JobOptions, optionNames.topic);
    if (own.key && !own.deduplicationWindow) {
      throw invalid(`${queue}: a topic keeps no jobs, so its key needs deduplicationWindow: the seconds for which it drops repeats.`);
    }
    const { labels } = this.#defaults;
    return this.#add(new AppTopic<In, Sent>(this.#owner, "topic", queue, { ...(labels && { labels }), ...own }));
  }

  /** Declares the limiter `<app>.<name>`, whose limits apply to all jobs together that have it in `limitedBy`. */
  limiter(name: string, options: LimiterOptions = {}): AppLimiter {
    if (String(name).includes(".")) {
      throw invalid(`The name of a limiter has no dot. To join the limiter of another App, use limitedBy: "${name}" in your job.`);
    }
    const queue = this.#queueName(name);
    const own = checked(queue, options, optionNames.limiter);
    return new AppLimiter(this.#add(new Declared(this.#owner, "limiter", queue, own)));
  }

  /** Declares a job that another program creates and runs. A name with a dot is a full queue name. */
  remote<In = None, Returned = unknown, Sent = In, Out = Saved<Returned>>(
    name: string,
    options: RemoteOptions<In, Returned, Sent, Out> = {},
  ): AppJob<In, Out, Sent> {
    const queue = checkQueueName(name, true).includes(".") ? name : this.#queueName(name);
    const own = checked(queue, options as JobOptions, optionNames.remote);
    checkTogether(queue, own);
    return this.#add(new AppJob<In, Out, Sent>(this.#owner, "remote", queue, own));
  }

  /** Creates what is missing, and runs jobs until SIGTERM, SIGINT or options.signal. */
  async work(options: AppWorkOptions = {}): Promise<void> {
    await workApp({ deployment: () => this.#currentDeployment(), lifespan: this.#owner.lifespan, workers: this.#workers }, options);
  }

  /** Creates and updates queues and schedules, and returns a line for each change. It deletes nothing. */
  async sync(
    options: {
      /** Pauses the schedules and ends the subscriptions of removed jobs, and resets removed settings. Default: false. */
      prune?: boolean | undefined;
    } = {},
  ): Promise<string[]> {
    const { prune } = checked("app.sync", options, ["prune"]);
    const deployment = this.#currentDeployment();
    return deployment.run(prune ? "prune" : "sync", deployment.all, deployment.connection.logger).catch((error) => {
      if (error instanceof UnavailableError) error.message += ` ${noNodeAdvice}`;
      throw error;
    });
  }

  /**
   * Replays a sample of waiting jobs against this code, and returns a summary. It throws unless each
   * job reaches its present wait, and also if a sampled open job would fail with code_changed.
   * No step runs and the cluster gets no write, but code outside steps does run.
   */
  async check(options: AppCheckOptions = {}): Promise<string> {
    return this.#owner.lifespan.during(() => checkApp(this.#currentDeployment(), options));
  }

  /** Returns the queues and schedules as JSON for `fastqueue apply -f -`. It needs no node. */
  export(): string {
    return JSON.stringify(exportOf(this.name, this.#all), null, 2);
  }

  #queueName(name: string): string {
    return checkQueueName(`${this.name}.${checkQueueName(name)}`, true);
  }

  #add<T extends Declared>(added: T): T {
    added.settings = settingsOf(added);
    const old = this.#all.find((one) => one.name === added.name);
    if (old) this.#replace(old, added);
    else this.#all.push(added);
    this.#deployment = undefined;
    return added;
  }

  /** A development server evaluates an edited file again. */
  #replace(old: Declared, added: Declared): void {
    if (process.env.NODE_ENV !== "development") throw invalid(`${added.name} is declared twice. Give each job and topic its own name.`);
    added.takesDead ||= old.takesDead;
    this.#all[this.#all.indexOf(old)] = added;
  }

  #warner(): Warn {
    return warnOnce(this.#client?.queue(this.name).parts.connection.logger);
  }

  #currentDeployment(): Deployment {
    const { client } = this;
    if (this.#deployment?.client !== client) this.#deployment = new Deployment(this.name, client, [...this.#all]);
    return this.#deployment;
  }
}
