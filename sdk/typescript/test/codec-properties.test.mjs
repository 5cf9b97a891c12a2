// A generated value arrives unchanged, or its sender is told.

import { createHash } from "node:crypto";
import { test } from "vitest";
import { run } from "../dist/testing.js";
import { newClient } from "./helpers.mjs";

/** Returns a value, and what must arrive: a Date as its text, as the guide says, and all else as it is. */
function generate(seed, depth) {
  const bytes = createHash("sha256").update(seed).digest();
  const pick = (...choices) => choices[bytes[0] % choices.length];
  if (depth > 0) {
    const parts = Array.from({ length: bytes[1] % 4 }, (_, i) => generate(`${seed}.${i}`, bytes[2 + i] % depth));
    const keys = ["0", "null", "__proto__", "ä"];
    const make = pick(Array.from, (values) => Object.fromEntries(values.map((value, i) => [keys[(bytes[9] + i) % 4], value])));
    return [make(parts.map(([sent]) => sent)), make(parts.map(([, wanted]) => wanted))];
  }
  const date = new Date(bytes.readIntBE(8, 6) / 100);
  const usual = pick(
    null,
    true,
    bytes.readDoubleBE(8),
    Number(bytes.readBigInt64BE(8)),
    bytes.toString("utf16le"),
    "9007199254740993",
    date,
  );
  const odd = pick(
    NaN,
    Infinity,
    new Date("x"),
    1n,
    new Map([[1, 2]]),
    new Set(),
    /a/,
    new URLSearchParams("a=1"),
    new Error("a"),
    Uint8Array.of(1),
    Promise.resolve(),
  );
  const value = bytes[1] < 50 ? odd : usual;
  return [value, value === date ? date.toISOString() : value];
}

test("a value arrives unchanged, or the sender is told", async (t) => {
  const counts = { unchanged: 0, warned: 0, rejected: 0 };
  let hasWarned;
  const client = newClient({ logger: { warn: () => (hasWarned = true) } });
  for (let seed = 0; seed < 1000; seed++) {
    const [sent, wanted] = generate(String(seed), seed % 4);
    hasWarned = false;
    const { state, result } = await run(() => [sent], 0, { queue: client.queue(`seed-${seed}`) });
    const outcome = state !== "done" ? "rejected" : hasWarned ? "warned" : "unchanged";
    if (outcome === "unchanged") t.expect(result, `seed ${seed}`).toStrictEqual([wanted]);
    counts[outcome]++;
  }
  t.expect(counts.unchanged).toBeGreaterThan(600);
  t.expect(Math.min(counts.warned, counts.rejected)).toBeGreaterThan(30);
});
