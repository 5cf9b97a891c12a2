import { AsyncResource } from "node:async_hooks";
import { Attempt } from "../dist/engine/attempt.js";
import { Client } from "../dist/index.js";

/** Returns the fields of the last write, the writes before it, and the warnings. */
export async function deliver(handler, { attributes, ...fields } = {}, isStopping = () => false) {
  const [writes, logs] = [[], []];
  const written = {};
  const task = { ...new Client().queue("q").parts, handler, context: new AsyncResource("test") };
  const SystemAttributes = { ApproximateReceiveCount: "1", KeepSeconds: "1", ...attributes };
  const message = { MessageId: "m", Body: "0", MaxAttempts: 9, Level: 7, SystemAttributes, ...fields };
  const ending = await new Attempt(task, structuredClone(message), (call) => {
    if (call.type === "save") writes.push(call.fields);
    if (call.type === "output") written.output = (written.output ?? "") + call.output.Text;
    if (call.type === "log") logs.push(call.text);
    return call.type === "isStopping" ? isStopping(writes) : undefined;
  }).run();
  return { ...ending?.fields, ...written, writes, log: logs.join("\n") };
}
