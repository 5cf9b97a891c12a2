// src/orders.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";
import { recording, run } from "fastqueue/testing";
import { remind } from "./jobs.js";
import { OrdersController } from "./orders.controller.js";
import { RemindersService } from "./reminders.service.js";

const db: any = { query: async () => [{ id: 7 }], transaction: (body: Function) => body(db) };

test("a payment cancels the reminder of an order", async () => {
  const orders = new OrdersController(db);
  const sent = await recording(() => orders.create().then(() => orders.pay("7")));
  assert.deepEqual(sent.of(remind), [{ orderId: 7 }]);
  assert.deepEqual(sent.actions, [{ queue: "shop.remind", key: "7", action: "cancel" }]);
});

test("a reminder succeeds", async () => {
  new RemindersService(db);
  assert.equal((await run(remind, { orderId: 7 })).state, "done");
});
