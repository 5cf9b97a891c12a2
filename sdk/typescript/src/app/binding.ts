// Chooses the client of an App, so that a test cannot reach a real cluster by accident.

import { Client } from "../client.js";
import { invalid } from "../errors.js";

/** An environment variable also reaches child processes and other copies of this module. */
const variable = "FASTQUEUE_TEST_BINDING";
let bound: { text: string; client: Client } | undefined;

/** @internal The addresses of the nodes from startNode. */
export const testUrls = new Set<string | undefined>();
const testFile = /[._](test|spec)\.[cm]?[jt]sx?$/;
const runnerFile = /node_modules\/(\.bin\/)?(_?mocha|jasmine|ava|tape|uvu|qunit|@cucumber|cucumber-js)(\/|$)/;

/** Points every App at a test node, also in processes that start later. The result undoes that. */
export function bindApps({ url, apiKey }: { url: string; apiKey: string }): () => void {
  if (!url || !apiKey) throw invalid("bindApps takes a node, as in bindApps(await startNode()).");
  const before = process.env[variable] ?? "";
  process.env[variable] = JSON.stringify({ url, apiKey });
  bound = undefined;
  return () => void Object.assign(process.env, { [variable]: before });
}

/** @internal */
export function boundClient(): Client | undefined {
  const text = process.env[variable];
  if (!text) return undefined;
  if (bound?.text !== text) bound = { text, client: new Client(JSON.parse(text)) };
  return bound.client;
}

const mainFile = () => process.argv[1]?.replaceAll("\\", "/") ?? "";

/** Vitest, Jest, node:test or Bun runs this process. */
function isCertainTest(): boolean {
  const { VITEST, JEST_WORKER_ID, NODE_TEST_CONTEXT } = process.env;
  // node:test sets no variable if a file runs without the flag --test.
  const hasNodeTest = Object(process).moduleLoadList?.includes("NativeModule test");
  return Boolean(VITEST || JEST_WORKER_ID || NODE_TEST_CONTEXT || hasNodeTest || (process.versions.bun && testFile.test(mainFile())));
}

/** @internal */
export function isUnderTestRunner(): boolean {
  const { TEST_WORKER_INDEX, TAP_CHILD_ID } = process.env;
  return isCertainTest() || Boolean(TEST_WORKER_INDEX || TAP_CHILD_ID) || runnerFile.test(mainFile()) || testFile.test(mainFile());
}

/** @internal Reports whether a recorded signal, stop or cancel also goes to the client from defaultClient. */
export function recordingUsesUrl(): boolean {
  return !isCertainTest() && testUrls.has(process.env.FASTQUEUE_URL);
}

/** @internal */
export function defaultClient(): Client {
  const advice = 'Call bindApps(await startNode()) of "fastqueue/testing", or give the App a client.';
  if (isUnderTestRunner() && !recordingUsesUrl()) {
    throw invalid(`In a test, an App ignores FASTQUEUE_URL, which could be a real cluster. ${advice}`);
  }
  return new Client();
}
