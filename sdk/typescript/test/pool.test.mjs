// The credits of queues with shared slots, in virtual time.

import { test, vi } from "vitest";
import { Pool } from "../dist/engine/thread/pool.js";

function share(t, slots, isOrdered) {
  vi.useFakeTimers({ toFake: ["performance", "setTimeout"] });
  t.onTestFinished(() => vi.useRealTimers());
  const pool = new Pool({ id: 1, slots, isOrdered });
  const queues = [0, 1, 2].map(() => ({ held: 0, room: slots, flow: 0, flush() {} }));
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

test.sequential.for([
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

test.sequential("a queue with fast jobs does not starve the others", async (t) => {
  const { queues, credits } = share(t, 1, false);
  Object.assign(queues[0], { held: 500, room: -499, flow: 1000 });
  t.expect(await credits()).toEqual([-499, 1, 0]);
});
