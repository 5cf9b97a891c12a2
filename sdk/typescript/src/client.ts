import { Http } from "./http.js";
import { JobSet } from "./job-set.js";
import { type Connection, Queue, type QueueOptions } from "./queue.js";
import { type ClientOptions, readSettings } from "./settings.js";

let clients = 0;

/** The way to a cluster. It connects when it is first used, and needs no closing. */
export class Client {
  readonly #connection: Connection;

  constructor(options?: ClientOptions);
  constructor(url: ClientOptions["url"], options?: Omit<ClientOptions, "url">);
  constructor(first?: ClientOptions | ClientOptions["url"], second?: ClientOptions) {
    const isUrl = first === undefined || typeof first === "string" || Array.isArray(first) || first instanceof URL;
    const options = (isUrl ? { url: first, ...second } : first) as ClientOptions;
    const settings = readSettings(options);
    this.#connection = { id: ++clients, http: new Http(settings), settings, logger: options.logger ?? console };
  }

  /** Returns a queue, without a request. */
  queue<In = string, Out = string, Sent = In, Returned = unknown>(
    name: string,
    options: QueueOptions<In, Out, Sent, Returned> & { text: true },
  ): Queue<In, Out, Sent, Returned>;
  queue<In = unknown, Out = unknown, Sent = In, Returned = Out>(
    name: string,
    options?: QueueOptions<In, Out, Sent, Returned>,
  ): Queue<In, Out, Sent, Returned>;
  queue(name: string, options: QueueOptions = {}): Queue {
    return new Queue(this.#connection, name, options);
  }

  /** Returns a set that exists, without a request. */
  set(name: string): JobSet {
    return new JobSet(this.#connection.http, name);
  }

  /** Closes idle connections. Calls and workers go on. */
  close(): void {
    this.#connection.http.close();
  }
}
