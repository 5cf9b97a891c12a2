import { afterEach, expect, test, vi } from "vitest";
import { workerName } from "../src/engine/thread/worker-name.js";

vi.mock("node:os", () => ({ hostname: () => "é".repeat(100) }));

afterEach(() => vi.unstubAllEnvs());

test("a long release keeps its end, in whole characters", () => {
  vi.stubEnv("FASTQUEUE_RELEASE", `${"é".repeat(30)}:1.42.0`);
  expect(workerName()).toMatch(/@é{16}:1\.42\.0$/);
});

test("a long host leaves room for the release", () => {
  vi.stubEnv("FASTQUEUE_RELEASE", "r".repeat(41));
  expect(workerName()).toMatch(new RegExp(`^é+/${process.pid}@r{40}$`));
  expect([127, 128]).toContain(Buffer.byteLength(workerName()));
});
