// Builds values of the library's types, as a user's unit test does.
// Never adapt it to a later version.

import type { DurableJob, Job, JobStatus, WorkflowJob } from "fastqueue";

const unused = () => Promise.reject(new Error("the handler has no steps"));

export const job: Job<string> = {
  id: "1",
  queue: "images",
  data: "a.png",
  attributes: {},
  attempt: 1,
  lastAttempt: false,
  failures: [],
  diedIn: undefined,
  topic: undefined,
  group: undefined,
  key: undefined,
  set: undefined,
  setCounts: undefined,
  sent: new Date(),
  signal: new AbortController().signal,
  progress() {},
  send() {},
  step: unused,
  wait: unused,
  waitFor: unused,
  call: unused,
  callMany: unused,
  has: () => false,
};

export const status: JobStatus = {
  id: "1",
  state: "done",
  attempts: 1,
  progress: undefined,
  reason: undefined,
  errors: [],
};

export const workflowJob: WorkflowJob<string> = { ...job, waitAny: unused, restart: unused };

export const stopped: JobStatus = { ...status, stop: { reason: "customer", by: "ada", recorded: true }, restarts: 1 };

export const durableJob: DurableJob<string> = { ...workflowJob, turnId: "1" };
