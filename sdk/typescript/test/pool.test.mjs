// The credits of queues with shared slots, in virtual time.

import { vi } from "vitest";
import { Pool } from "../dist/engine/thread/pool.js";
import { sequential as test } from "./sequential.mjs";

function share(t, slots, isOrdered, length = 3) {
  vi.useFakeTimers({ toFake: ["performance", "setTimeout"] });
  t.onTestFinished(() => vi.useRealTimers());
  const pool = new Pool({ id: 1, slots, isOrdered });
  const queues = Array.from({ length }, () => ({ held: 0, room: slots, pace: 0, flow: 0, flush() {} }));
  for (const queue of queues) pool.join(queue);
  const credits = async (ms = 0) => {
    pool.changed();
    await vi.advanceTimersByTimeAsync(ms);
    return queues.map((queue) => pool.demand(queue)[0]);
  };
  const deliver = (queue) => {
    queue.held++;
    pool.delivered(queue, 1);
  };
  return { queues, credits, deliver };
}

test.for([
  [false, [0, 0, 1]],
  [true, [1, 1, 0]],
])("a free slot goes to one busy queue at a time (ordered: %s)", async ([isOrdered, next], t) => {
  const { queues, credits, deliver } = share(t, 1, isOrdered);
  t.expect(await credits()).toEqual([1, 0, 0]);
  t.expect(await credits(60)).toEqual([1, 1, 0]);
  deliver(queues[1]);
  t.expect(await credits(5000)).toEqual([0, 0, 0]);
  queues[1].held--;
  t.expect(await credits()).toEqual([1, 0, 0]); // it may have got a job
  t.expect((await credits(60)).slice(1)).toEqual(next.slice(1));
});

test("a queue with fast jobs does not starve the others", async (t) => {
  const { queues, credits } = share(t, 1, false);
  Object.assign(queues[0], { held: 500, room: -499, flow: 1000 });
  t.expect(await credits()).toEqual([-499, 1, 0]);
});

test.for([false, true])("200 empty queues are all asked within a few turns (ordered: %s)", async (isOrdered, t) => {
  const { credits } = share(t, 1, isOrdered, 200);
  t.expect((await credits()).filter(Boolean)).toHaveLength(1);
  t.expect(await credits(isOrdered ? 350 : 250)).toEqual(Array(200).fill(1));
});

test("a few empty queues let no later queue overtake", async (t) => {
  const { credits } = share(t, 1, true, 4);
  t.expect(await credits(110)).toEqual([1, 1, 1, 0]);
});

test("a queue that delivers less than its offer gives up its turn immediately", async (t) => {
  const { queues, credits, deliver } = share(t, 9, false);
  t.expect(await credits()).toEqual([3, 3, 3]);
  deliver(queues[0]);
  t.expect(await credits()).toEqual([0, 4, 4]);
});

test.for([
  [false, 40],
  [true, 2],
])("only queues that take turns fetch the jobs that can begin soon (ordered: %s)", async ([isOrdered, fetched], t) => {
  const { queues, credits } = share(t, 2, isOrdered, 200);
  for (const queue of queues.slice(0, 40)) queue.pace = 1;
  t.expect((await credits()).reduce((sum, credit) => sum + credit)).toBe(fetched);
});
