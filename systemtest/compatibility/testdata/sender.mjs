// The sender of worker_test.go: sender.mjs LIBRARY QUEUE END_FILE

import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";

const [library, name, endFile] = process.argv.slice(2);
const { Client } = await import(library);

const queue = new Client().queue(name, { text: true });
for (let number = 0; !existsSync(endFile); number++) {
  await queue.send(`job-${number} ok`);
  console.log(`sent job-${number}`);
  await setTimeout(200);
}
console.log("end");
