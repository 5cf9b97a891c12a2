import { type ChildProcess, spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { devNull, tmpdir } from "node:os";
import { join } from "node:path";
import { testUrls } from "./app/binding.js";
import { checkName } from "./check.js";
import { Client } from "./client.js";
import { performance, sleep } from "./clock.js";
import { FastQueueError } from "./errors.js";
import { Http } from "./net/http.js";
import { readSettings } from "./settings.js";
import { type TestClock, testClock } from "./test-clock.js";
import { findProgram, installAdvice } from "./test-program.js";

export type { RecordedAction } from "./actions.js";
export { bindApps } from "./app/binding.js";
export { type RecordedActions, type Recording, recording } from "./app/recording.js";
export type { TestClock } from "./test-clock.js";
export { run, runBatch, type TestRun, type TestRunOptions } from "./test-run.js";
export { timedOut } from "./timed-out.js";

export interface NodeOptions {
  /** The path of the server. Default: fastqueue in the PATH, or else that of the package fastqueue-server-PLATFORM. */
  program?: string | undefined;
  /** Seconds until the node must be ready. Your test runner may end a hook earlier. Default: 60. */
  timeout?: number | undefined;
  /** The URL of a test database. The node then relays its outbox, including stops and cancels. Default: none. */
  postgres?: string | undefined;
  /** The outbox in that database, as TABLE or SCHEMA.TABLE. Default: fastqueue_outbox. */
  outboxTable?: string | undefined;
}

/** A real node with its data in a temporary folder. */
export interface TestNode {
  /** Uses url and apiKey. */
  readonly client: Client;
  /** The address of the node, for FASTQUEUE_URL of other processes. */
  readonly url: string;
  /** A key with the right `manage *`. */
  readonly apiKey: string;
  /** Ends the node and deletes its data. That also happens when the process exits. */
  stop(): Promise<void>;
}

/** Starts a node on free ports of 127.0.0.1. */
export async function startNode(options: NodeOptions = {}): Promise<TestNode & TestClock> {
  for (let left = 3; ; left--) {
    try {
      return await start(findProgram(options.program ?? "fastqueue"), options.timeout ?? 60, relayFlags(options));
    } catch (error) {
      // Another process can take a port before the node does.
      if (left === 0 || !/address already in use|is in use/.test(String(error))) throw error;
    }
  }
}

function relayFlags({ postgres, outboxTable }: NodeOptions): string[] {
  const flags = [];
  if (postgres !== undefined) flags.push(`--postgres=${checkName("postgres", postgres)}`);
  if (outboxTable !== undefined) flags.push(`--outbox-table=${checkName("outboxTable", outboxTable)}`);
  return flags;
}

async function start(program: string, timeout: number, moreFlags: string[]): Promise<TestNode & TestClock> {
  const [http, cluster] = await freeAddresses();
  const url = `http://${http}`;
  const folder = mkdtempSync(join(tmpdir(), "fastqueue-"));
  const password = randomUUID();
  const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("FASTQUEUE_")));
  const flags = [`--data-dir=${join(folder, "data")}`, `--http-addr=${http}`, `--cluster-addr=${cluster}`, "--disk-reserve=16MiB"];
  const child = spawn(program, ["serve", ...flags, ...moreFlags, "--segment-bytes=4MiB", "--heartbeat=100ms"], {
    env: { ...env, FASTQUEUE_CONFIG: devNull, FASTQUEUE_ADMIN_PASSWORD: password, FASTQUEUE_TEST_CLOCK: "true" },
    stdio: ["ignore", "ignore", "pipe"],
  });
  let log = "";
  let hasEnded = false;
  child.stderr.on("data", (chunk) => (log = (log + chunk).slice(-4000)));
  child.on("error", (error) => {
    log = `${error.message}. ${installAdvice}`;
  });
  const ended = new Promise((resolve) => child.on("close", resolve)).then(() => (hasEnded = true));
  const remove = () => {
    child.kill("SIGKILL");
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  };
  process.on("exit", remove);
  const stop = async () => {
    keepProcessAlive(child, true);
    child.kill("SIGKILL");
    await ended;
    process.off("exit", remove);
    remove();
  };

  for (const end = performance.now() + 1000 * timeout; ; await sleep(20)) {
    try {
      const apiKey = await createKey(url, password);
      keepProcessAlive(child, false);
      testUrls.add(url);
      return { client: new Client({ url, apiKey }), url, apiKey, stop, ...testClock(url, apiKey) };
    } catch (error) {
      if (!hasEnded && performance.now() < end) continue;
      const why = hasEnded ? log : `${error}\n${log}`;
      await stop();
      throw new FastQueueError({ code: "node_failed", detail: `The node has not started: ${why}` });
    }
  }
}

async function createKey(url: string, password: string): Promise<string> {
  const post = async <T>(apiKey: string, path: string, body: object, expect: string) => {
    const http = new Http(readSettings({ url, apiKey, retryTimeout: 0 }));
    return http.call<T>({ method: "POST", path, body, expect }).finally(() => http.close());
  };
  const login = await post<{ access_token: string }>("none", "/auth/login", { username: "admin", password }, "access_token");
  const body = { name: "test", can: ["manage *"], sqs: false };
  return (await post<{ key: string }>(login.access_token, "/auth/api-keys", body, "key")).key;
}

async function freeAddresses(): Promise<string[]> {
  const servers = [createServer(), createServer()];
  await Promise.all(servers.map((server) => once(server.listen(0, "127.0.0.1"), "listening")));
  const addresses = servers.map((server) => `127.0.0.1:${(server.address() as AddressInfo).port}`);
  await Promise.all(servers.map((server) => once(server.close(), "close")));
  return addresses;
}

/** A test that forgets stop must not hang. */
function keepProcessAlive(child: ChildProcess, isKept: boolean): void {
  for (const handle of [child, child.stderr as unknown as ChildProcess]) {
    if (isKept) handle.ref();
    else handle.unref();
  }
}
