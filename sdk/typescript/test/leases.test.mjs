import { vi } from "vitest";
import { State } from "../dist/engine/protocol.js";
import { Leases } from "../dist/engine/thread/leases.js";
import { sequential as test } from "./sequential.mjs";

/** Holds one job with a lease of 30 seconds, in virtual time. */
function hold(t, state, timeLimitMs = Infinity, longRunMs = undefined) {
  vi.useFakeTimers({ toFake: ["performance"] });
  t.onTestFinished(() => vi.useRealTimers());
  const [writes, notices, logs] = [[], [], []];
  const leases = new Leases(
    { queue: "q", leaseMs: 30_000, timeLimitMs, longRunMs },
    { add: (action, fields, _deadline, done) => writes.push({ action, ...JSON.parse(`{${fields}}`), done }) },
    { notify: ({ type, cause }) => notices.push(cause ?? type), log: (text) => logs.push(text), notTaken() {}, settled() {} },
  );
  leases.add([{ MessageId: "m", ReceiptHandle: "r" }], 1, new Int32Array([state]), performance.now());
  const pass = (ms) => {
    vi.advanceTimersByTime(ms);
    leases.check();
  };
  pass(1);
  const written = () => writes.map((write) => write.Error?.split(":")[0] ?? write.action);
  return { leases, writes, written, notices, logs, pass };
}

test("a long run gets one warning", (t) => {
  const { logs, pass } = hold(t, State.begun, Infinity, 6000);
  pass(5000);
  t.expect(logs).toEqual([]);
  pass(2000);
  pass(2000);
  t.expect(logs).toEqual([t.expect.stringContaining("give it a timeLimit")]);
});

test("a last attempt without a confirmation returns unused", (t) => {
  const { leases, writes, written, notices } = hold(t, State.reserved);
  leases.confirm(1);
  writes[0].done({ code: "no_leader", status: 503, detail: "No leader." });
  t.expect(written()).toEqual(["RenewLease", "ReturnMessage"]);
  t.expect(notices).toEqual(["release"]);
});

test.for([
  ["worker_stopping", Infinity, "ReturnMessage"],
  ["time_limit", 1, "time_limit"],
])("a job that ignores %s loses its slot, and its late success does not count", ([cause, limitMs, write], t) => {
  const { leases, written, notices, pass } = hold(t, State.begun, limitMs);
  if (cause === "worker_stopping") leases.endDrainTime();
  pass(1900);
  t.expect(leases.inUse).toBe(1);
  pass(200);
  leases.end(1);
  t.expect(notices.slice(-2)).toEqual([cause, "release"]);
  t.expect(written()).toEqual([write]);
});

test("a job without a renewal is told before its lease expires, and can still succeed", (t) => {
  const { leases, written, notices, pass } = hold(t, State.begun);
  pass(15_000);
  pass(14_900);
  t.expect(notices).toEqual(["lease_lost"]);
  pass(2000);
  t.expect([leases.inUse, notices.at(-1)]).toEqual([0, "release"]);
  leases.end(1);
  t.expect(written()).toEqual(["RenewLease", "DeleteMessage"]);
});

test("a rejected delete is logged, and holds up no stop", (t) => {
  const { leases, writes, logs } = hold(t, State.done);
  writes[0].done({ code: "forbidden", status: 403, detail: "No right." });
  t.expect(logs.join()).toContain("job m was not deleted");
  t.expect(leases.unsettled).toBe(0);
});

test("a delete is repeated with Overflow until the follow-up job fits", (t) => {
  const { leases, writes, notices, pass } = hold(t, State.begun);
  const full = { code: "queue_full", status: 409, detail: "Full." };
  leases.end(1, { action: "DeleteMessage", fields: { Send: [{ Queue: "next" }] } }, true);
  writes[0].done(full);
  writes[1].done(full);
  pass(200);
  writes[2].done(undefined);
  t.expect(writes.map((write) => write.Overflow)).toEqual([undefined, true, true]);
  t.expect([notices, leases.inUse, leases.parked, leases.unsettled]).toEqual([["parked", "release"], 0, 0, 0]);
});

test("the time limit does not count the overlapping timeouts of steps", (t) => {
  const { leases, notices, pass } = hold(t, State.begun, 1000);
  pass(600);
  leases.pauseLimit({ id: 1, key: "hangs", ms: 5000 });
  leases.pauseLimit({ id: 1, key: "ends", ms: 9000 });
  pass(4000);
  leases.pauseLimit({ id: 1, key: "ends", ms: undefined });
  pass(1390);
  t.expect(notices).toEqual([]);
  pass(20);
  t.expect(notices).toEqual(["time_limit"]);
});

test.for(["queue_full", "queue_not_found"])("a save does not wait for ever after %s", (code, t) => {
  const { leases, writes, pass } = hold(t, State.begun);
  const results = [];
  const fields = { Step: { Name: "ask" }, Send: [{ Queue: "mails" }] };
  const reject = () => writes.findLast((write) => write.Step).done({ code, status: 404, detail: "No." });
  leases.save({ id: 1, number: 1, fields }, (unsaved) => results.push(unsaved.Dead ? unsaved.Error : unsaved));
  reject();
  pass(14_900);
  reject();
  t.expect([results, leases.lentSlots]).toEqual([[], 1]);
  if (code === "queue_full") leases.endDrainTime();
  pass(100);
  reject();
  t.expect(results.join()).toMatch(code === "queue_full" ? "stopping" : /^follow_up_rejected: .* mails/);
  t.expect(leases.lentSlots).toBe(0);
});
