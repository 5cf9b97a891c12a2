// The action "program" of contract-worker.mjs.

import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { ChildFailedError, GiveUp, isFailure, StoppedError } from "../../dist/index.js";

/**
 * @typedef {import("../../dist/index.js").Job<string>} Job
 * @typedef {{ job: Job, name: string, socket: string, earlierRuns: number }} Run
 * @typedef {Record<string, any>} Instruction
 */

/** @type {(state: number, value: number) => number} */
const mix = (state, value) => (state * 31 + value) % 1_000_003;

/** @type {<T>(list: T[], first: number) => T[]} */
const rotated = (list, first) => [...list.slice(first), ...list.slice(0, first)];

/** @type {(run: Run, ending: string, state: number) => string} */
const bodyOf = (run, ending, state) => `${run.name}${ending} program ${state} ${run.socket}`;

/** @type {(failure: unknown) => number} */
function causeOf(failure) {
  if (failure instanceof StoppedError) return 2 + failure.reason.length;
  return Number(failure instanceof ChildFailedError && failure.reason === "timeout");
}

/** @type {(run: Run, name: string, state: number) => Promise<string>} */
async function ask(run, name, state) {
  const service = connect(run.socket);
  service.write(`${run.name} ${name} ${state} ${run.job.id} ${process.pid}\n`);
  const answer = await text(service);
  if (answer === "fail") throw new Error("planned");
  if (answer === "give-up") throw new GiveUp("planned");
  return answer;
}

/**
 * Each function returns the next state.
 * @type {Record<string, (run: Run, op: Instruction, suffix: string, state: number) => Promise<number>>}
 */
const instructions = {
  async step(run, op, suffix, state) {
    const name = op.name + suffix;
    const work = async () => {
      if (op.queue) await instructions.send(run, op, suffix, state);
      try {
        return await ask(run, name, state);
      } finally {
        if (op.slow && !run.job.signal.aborted) await once(run.job.signal, "abort");
      }
    };
    const answer = await run.job.step(name, work, { attempts: op.attempts, timeout: op.seconds });
    return mix(state, Number(answer.split(" ")[1]));
  },
  async wait(run, op, _suffix, state) {
    await run.job.wait(op.name, 0, { stoppable: !op.unstoppable });
    return state;
  },
  async signal(run, op, suffix, state) {
    if (!op.timeout) await ask(run, op.name + suffix, state);
    const timeout = op.timeout ? 0 : Infinity;
    const options = { stoppable: !op.unstoppable };
    if (!op.names) return mix(state, await run.job.waitFor(op.name, timeout, options));
    let next = state;
    for (let turn = 0; turn < op.times; turn++) {
      const { name, value } = await run.job.waitAny(op.names, timeout, options);
      next = mix(mix(next, op.names.indexOf(name)), value);
    }
    return next;
  },
  async message(run, _op, _suffix, state) {
    const body = await run.job.waitFor("message", 0);
    return mix(state, Number(body.split(" ")[2]));
  },
  async send(run, op, suffix, state) {
    let body = op.body ?? `${run.name} ${op.name}${suffix} ${state}`;
    if (op.do) body = bodyOf(run, `/${op.do[0].name}${suffix}`, state);
    run.job.send(op.queue, body, { key: op.key, ifExists: op.if_exists });
    return state;
  },
  async stop(run, op, suffix, state) {
    await ask(run, op.name + suffix, state);
    return state;
  },
  async restart(run, op, _suffix, state) {
    await ask(run, op.name, state);
    return run.job.restart(bodyOf(run, ".r", state));
  },
  if: (run, op, suffix, state) => block(run, state % 2 ? (op.else ?? []) : op.do, suffix, state),
  async loop(run, op, suffix, state) {
    let next = state;
    for (let turn = 0; turn < op.times; turn++) next = await block(run, op.do, `${suffix}.${turn}`, next);
    return next;
  },
  async try(run, op, suffix, state) {
    try {
      return await block(run, op.do, suffix, state);
    } catch (error) {
      if (!isFailure(error)) throw error;
      return block(run, op.else, suffix, mix(state, causeOf(error)));
    }
  },
  async parallel(run, op, suffix, state) {
    const ends = await Promise.allSettled(op.do.map((branch) => block(run, branch.do, suffix, state)));
    const errors = ends.filter((end) => end.status === "rejected").map((end) => end.reason);
    if (errors.length > 0) throw errors.find((error) => !isFailure(error)) ?? errors[0];
    return ends.map((end) => end.value).reduce(mix, state);
  },
  async call(run, op, suffix, state) {
    const shift = run.earlierRuns % op.do.length;
    const items = rotated(op.do, -shift).map((child) => ({
      data: bodyOf(run, `/${child.name}${suffix}`, state),
    }));
    const options = { returnErrors: op.errors, timeout: op.seconds, stoppable: !op.unstoppable };
    const ends = await run.job.callMany(op.name + suffix, op.queue, items, options);
    const values = ends.map((end) => (isFailure(end) ? 0 : Number(end)));
    return rotated(values, shift).reduce(mix, state);
  },
};

/** @type {(run: Run, all: Instruction[], suffix: string, state: number) => Promise<number>} */
async function block(run, all, suffix, state) {
  let next = state;
  for (const op of all) next = await instructions[op.op](run, op, suffix, next);
  return next;
}

/** @type {(job: Job, name: string, argument: string) => Promise<string>} */
export async function program(job, name, argument) {
  const [state, ...path] = argument.split(" ");
  const run = { job, name, socket: path.join(" "), earlierRuns: 0 };
  const [earlier, json] = (await ask(run, name, Number(state))).split(" ");
  run.earlierRuns = Number(earlier);
  return String(await block(run, JSON.parse(json), "", Number(state)));
}
