// A delivery without the field Level comes from a cluster whose upgrade is unfinished.

import { test, vi } from "vitest";
import { deliver } from "./deliver.mjs";

const oldCluster = { Level: undefined };

test.for([
  ["a step", (job, effect) => job.step("s", effect)],
  ["a saved step", (job, effect) => job.step("saved", effect).then(effect)],
  ["a wait", (job) => job.wait("w", 1)],
  ["a wait for a signal", (job) => job.waitAny(["a", "b"], 1)],
  ["a call", (job) => job.call("c", "q", 1)],
  ["a restart", (job) => job.restart(1)],
  ["two steps", (job, effect) => Promise.allSettled([job.step("a", effect), job.step("b", effect)])],
])("%s delays the job for a minute, and nothing begins", async ([, handler], { expect }) => {
  const effect = vi.fn();
  const ending = await deliver((job) => handler(job, effect), { ...oldCluster, Steps: [{ Kind: "step", Name: "saved" }] });
  const oneLine = expect.stringMatching(/^jobs with steps.* are delayed .*Finish the upgrade of the cluster.*$/);
  expect(ending).toEqual({ DelaySeconds: 60, writes: [], log: oneLine });
  expect(effect).not.toHaveBeenCalled();
});

test("a plain job runs", async ({ expect }) => {
  expect(await deliver((job) => job.turnId, oldCluster)).toEqual({ Result: '"m"', writes: [], log: "" });
});
