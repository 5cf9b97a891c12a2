// The request with which a node compares declared queues and schedules with its cluster.

import type { Http } from "./http.js";

/** The body of POST /v1/deployments. */
export interface PlanRequest {
  mode: "send" | "work" | "sync" | "prune" | "plan" | "create";
  app?: string;
  queues?: object[];
  schedules?: object[];
  remote?: string[];
  needs?: string[];
  skip_schedules?: boolean;
}

export interface Plan {
  changes: string[];
  notes: string[];
  /** The queues that need no further request before a send. */
  ready: string[];
  undeclared: { name: string; open_jobs: number }[];
}

/** Sends the request, and gives each note of the response to `warn`. */
export async function requestPlan(http: Http, body: PlanRequest, warn: (note: string) => void): Promise<Plan> {
  // The outcome of a sender's error is about its job, which it has not sent yet.
  const isRead = body.mode === "send" || body.mode === "plan";
  const response = await http.call<Partial<Plan>>({ method: "POST", path: "/deployments", body, expect: "changes", isRead });
  const plan = { changes: [], notes: [], ready: [], undeclared: [], ...response };
  for (const note of plan.notes) warn(note);
  return plan;
}
