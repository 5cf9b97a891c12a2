import { startNode } from "../dist/testing.js";

/** All tests share one node, and each has its own queues. */
export default async function setup({ provide }) {
  for (const name of Object.keys(process.env)) {
    if (name.startsWith("FASTQUEUE_")) delete process.env[name];
  }
  const { url, apiKey, stop } = await startNode();
  provide("node", { url, apiKey });
  return stop;
}
