// A random value comes back equal from a payload, a step and a result, or an error comes first. CHECK_SEED selects the cases.

import { deepStrictEqual } from "node:assert";
import { createHash } from "node:crypto";
import { test } from "vitest";
import { z } from "zod";
import { App, InvalidError } from "../dist/index.js";
import { run } from "../dist/testing.js";

const names = ["0", "a.b", "b\\", "ä", "null", "constructor", "$prototype", "$unsaved"];

/** Returns a value and its schema. */
function generate(seed, depth) {
  const bytes = createHash("sha256").update(seed).digest();
  const pick = (...choices) => choices[bytes[0] % choices.length];
  const date = new Date(bytes.readIntBE(8, 6) / 100);
  if (depth > 0) {
    const [[a, A], [b, B]] = [1, 2].map((i) => generate(`${seed}.${i}`, bytes[i] % depth));
    const [first, second] = [bytes[3], bytes[3] + 1].map((index) => names[index % names.length]);
    return pick(
      [[a, b], z.tuple([A, B])],
      [[a, a], z.array(A)],
      [{ [first]: a, [second]: b }, z.object({ [first]: A, [second]: B })],
      [new Set([a]), z.set(A)],
      [new Map([[a, b]]), z.map(A, B)],
    );
  }
  if (bytes[1] < 12) return [pick(NaN, Infinity, new Date("x"), /a/, new URLSearchParams("a=1"), new Error("a")), z.any()];
  return pick(
    [null, z.null()],
    [true, z.boolean()],
    [bytes.readDoubleBE(8), z.number()],
    [Number(bytes.readBigInt64BE(8)), z.number()],
    [bytes.toString("utf16le"), z.string()],
    ["9007199254740993", z.string()],
    [date.toISOString(), z.string()],
    [date, z.date()],
    [bytes.readBigInt64BE(8), z.bigint()],
    [Uint8Array.from(bytes.subarray(0, bytes[2] % 5)), z.instanceof(Uint8Array)],
    [bytes.subarray(0, 2), z.instanceof(Buffer)],
    [[undefined], z.array(z.undefined())],
  );
}

/** Each way gives what its reader has got, or throws. */
const ways = {
  payload: (value) => runFor((read) => run((job) => read(job.data), value)),
  "payload with a schema": (value, payload) =>
    runFor((read) =>
      run(
        new App("a").job("b", { payload }, (job) => read(job.data)),
        value,
      ),
    ),
  step: (value) => runFor((read) => run(async (job) => read([...(await job.step("s", () => value))]), 1)),
  async result(value, result) {
    const outcome = await run(new App("a").job("b", { result }, () => value));
    if (outcome.error) throw outcome.error;
    return outcome.result;
  },
};

async function runFor(start) {
  let got;
  const read = (value) => {
    got = value;
  };
  const { error } = await start(read);
  if (error) throw error;
  return got;
}

test.for(Object.keys(ways))("a value comes back equal from a %s, or is refused", async (way, { expect }) => {
  const counts = { equal: 0, refused: 0 };
  for (let i = 0; i < 500; i++) {
    const seed = `${process.env.CHECK_SEED ?? 1}/${i}`;
    const [value, schema] = generate(seed, i % 4);
    const [outcome] = await Promise.allSettled([ways[way]([value], z.array(schema))]);
    if (outcome.status === "fulfilled") deepStrictEqual(outcome.value, [value], seed);
    else expect(outcome.reason instanceof InvalidError || /^invalid_/.test(outcome.reason.message), seed).toBe(true);
    counts[outcome.status === "fulfilled" ? "equal" : "refused"]++;
  }
  expect(counts.equal).toBeGreaterThan(way === "result" ? 250 : 380);
  expect(counts.refused).toBeGreaterThan(10);
});
