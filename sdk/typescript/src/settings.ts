import { X509Certificate } from "node:crypto";
import { closeSync, openSync, readSync, statSync } from "node:fs";
import { createSecureContext } from "node:tls";
import { checkNumber, checkOptions } from "./check.js";
import { invalid } from "./errors.js";

/** Gets the troubles of workers. `console`, pino and winston fit. */
export interface Logger {
  warn(message: string): void;
  /** Gets the pauses that jobs ask for, and the queues that an App sets up. Default: `warn`, in a worker. */
  info?(message: string): void;
}

/** Times are seconds. */
export interface ClientOptions {
  /** One address, several with commas, or a list. Default: FASTQUEUE_URL, or http://127.0.0.1:9080. */
  url?: string | readonly string[] | undefined;
  /** An API key or access token. The library takes no password. Default: FASTQUEUE_API_KEY or FASTQUEUE_TOKEN. */
  apiKey?: string | undefined;
  /**
   * A file with a key or token, which can change while the program runs. It overrides apiKey, and the constructor
   * throws if it cannot read the file. Default: FASTQUEUE_API_KEY_FILE, unless you give apiKey.
   */
  apiKeyFile?: string | undefined;
  /**
   * A PEM file with the certificate authority of the nodes, which replaces those of this machine.
   * Default: FASTQUEUE_CA_FILE.
   */
  caFile?: string | undefined;
  /** One PEM file with a client certificate and its key. Default: FASTQUEUE_CERT_FILE. */
  certFile?: string | undefined;
  /** Seconds, not milliseconds, for one attempt at one node. A call with retries can take longer. Default: 10. */
  timeout?: number | undefined;
  /**
   * Seconds for which a call is retried after its first failure. Then it throws UnavailableError,
   * and its outcome says whether it may have had an effect. Default: 10.
   */
  retryTimeout?: number | undefined;
  /** Gets warnings, such as failed jobs and lost connections. Default: console. */
  logger?: Logger | undefined;
}

/** Checked options, which can pass between threads. Times are milliseconds. */
export interface Settings {
  urls: string[];
  apiKey: string;
  apiKeyFile: string | undefined;
  tls: { ca?: string; cert?: string; key?: string };
  timeoutMs: number;
  retryMs: number;
}

export function readSettings(options: ClientOptions): Settings {
  checkOptions(options, ["url", "apiKey", "apiKeyFile", "caFile", "certFile", "timeout", "retryTimeout", "logger"]);
  const { env } = process;
  const list = String(options.url ?? (env.FASTQUEUE_URL || "http://127.0.0.1:9080"));
  const apiKeyFile = options.apiKeyFile || (options.apiKey ? undefined : env.FASTQUEUE_API_KEY_FILE || undefined);
  const apiKey = apiKeyFile ? readKey(apiKeyFile) : options.apiKey || env.FASTQUEUE_API_KEY || env.FASTQUEUE_TOKEN || "";
  return {
    urls: list.split(",").map(checkUrl),
    apiKey: checkKey(apiKey),
    apiKeyFile,
    tls: readTls(options.caFile || env.FASTQUEUE_CA_FILE, options.certFile || env.FASTQUEUE_CERT_FILE),
    timeoutMs: 1000 * checkNumber("timeout", options.timeout ?? 10, 0.001, 3600),
    retryMs: 1000 * checkNumber("retryTimeout", options.retryTimeout ?? 10, 0, Infinity),
  };
}

function checkUrl(text: string): string {
  const url = URL.canParse(text.trim()) ? new URL(text.trim()) : undefined;
  if (text.includes("@") || url?.search) throw invalid("The URL must have no credentials or parameters. Use the option apiKey.");
  if (url?.protocol !== "http:" && url?.protocol !== "https:") {
    throw invalid(`The URL "${text}" is not valid. Set FASTQUEUE_URL or the option url to an address such as http://127.0.0.1:9080.`);
  }
  return url.origin + url.pathname.replace(/(\/v1)?\/*$/, "");
}

const maxFileBytes = 1 << 20;
/** All reads share it, because each request reads a key file that has just changed. */
const fileBuffer = Buffer.alloc(maxFileBytes + 1);
const encodingAdvice = "Save it as UTF-8, and not as UTF-16.";

function checkKey(text: string, problem = "The API key has spaces or special characters."): string {
  const key = String(text).trim();
  if (!/^[!-~]*$/.test(key)) throw invalid(`${problem} Give only the key, which begins with fqk_.`);
  return key;
}

/** A pipe or a device has no size, so the limit applies while reading. */
function readFile(option: string, path: string): string {
  let size = 0;
  let file: number | undefined;
  try {
    file = openSync(path, "r");
    for (let count = 1; count > 0 && size <= maxFileBytes; size += count) count = readSync(file, fileBuffer.subarray(size));
  } catch (error) {
    throw invalid(`${option} ${path} cannot be read: ${(error as Error).message}`);
  } finally {
    if (file !== undefined) closeSync(file);
  }
  if (size > maxFileBytes) throw invalid(`${option} ${path} has more than 1 MiB. Check that it is the right file.`);
  return new TextDecoder().decode(fileBuffer.subarray(0, size));
}

function readKey(path: string): string {
  return checkKey(readFile("apiKeyFile", path), `apiKeyFile ${path} has spaces or special characters. ${encodingAdvice}`);
}

function readPem(option: string, path: string, content: string, parse: (pem: string) => unknown): string {
  const pem = readFile(option, path);
  try {
    parse(pem);
    return pem;
  } catch (error) {
    const layout = "Put each BEGIN and END marker on its own line, without indentation. Convert DER to PEM.";
    throw invalid(`${option} ${path} must have ${content} in the PEM format (${(error as Error).message}). ${encodingAdvice} ${layout}`);
  }
}

function readTls(caFile: string | undefined, certFile: string | undefined): Settings["tls"] {
  const tls: Settings["tls"] = {};
  if (caFile) tls.ca = readPem("caFile", caFile, "a certificate", (pem) => new X509Certificate(pem));
  if (certFile) {
    tls.cert = readPem("certFile", certFile, "a certificate and its key", (pem) => createSecureContext({ cert: pem, key: pem }));
    tls.key = tls.cert;
  }
  return tls;
}

/** The current API key or token. */
export class Credential {
  readonly #file: string | undefined;
  #key: string;
  #version = "";

  constructor(settings: Settings) {
    this.#file = settings.apiKeyFile;
    this.#key = settings.apiKey;
  }

  /** Returns the value of the header Authorization. */
  header(): string {
    if (this.#file) this.#reload(this.#file);
    return `Bearer ${this.#key}`;
  }

  #reload(file: string): void {
    try {
      const { ino, ctimeMs, size } = statSync(file);
      const version = `${ino} ${ctimeMs} ${size}`;
      if (version === this.#version) return;
      this.#key = readKey(file) || this.#key;
      // A second write within one tick of the file system's clock has the same time.
      if (Date.now() - ctimeMs > 2000) this.#version = version;
    } catch {
      // The file is being replaced. The last key applies until a node rejects it.
    }
  }
}
