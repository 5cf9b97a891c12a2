// The contender FastQueue for TypeScript. See measure.py.
import { readFileSync, writeFileSync } from "node:fs";
import { Client } from "../../../sdk/typescript/dist/index.js";

const queue = new Client().queue("jobs");

if (process.argv.at(-1) === "fill") {
  await queue.sendMany(Array.from({ length: Number(process.env.JOBS) }, (_, number) => ({ data: { number } })));
} else {
  const ran = readFileSync("ran");
  const nothing = async (job) => {
    ran[job.data.number] = 1;
  };
  await queue.work(nothing, { concurrency: 100 });
  writeFileSync("ran", ran);
}
