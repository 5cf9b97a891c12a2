// The program that transactions_system_test.go describes.

import { setTimeout as sleep } from "node:timers/promises";
import { App } from "fastqueue";
import pg from "pg";

const review = new App("shop").remote("review", { key: (n) => `k${n}`, ifExists: "once" });
const db = new pg.Client({ connectionString: process.env.DATABASE_URL });
await db.connect();

for (let n = 0; n < 500; n++) {
  await db.query("BEGIN");
  await review.sendToOutbox(db, n);
  const job = review.job(`k${n}`).viaOutbox(db);
  if (n % 2 === 0) {
    await job.signal("approval", 1);
    await job.signal("approval", 2);
  } else {
    await job.cancel();
  }
  await db.query(n % 3 === 0 ? "ROLLBACK" : "COMMIT");
  await sleep(10);
}
await db.end();
