import { DeadAttributes } from "../message.js";
import type { Schema } from "../values/schema.js";

/** What the target of `onDead` gets: the payload, ID, queue and last error of the dead job. */
export interface Dead<T = unknown> {
  payload: T;
  id: string;
  queue: string;
  error: string;
}

/** Returns the schema of a Dead whose payload has the given schema. */
export function deadOf<Sent, In>(payload: Schema<Sent, In>): Schema<Dead<Sent>, Dead<In>> {
  const validate = async (value: unknown) => {
    const dead: Dead = Object(value);
    if (![dead.id, dead.queue, dead.error].every((text) => typeof text === "string")) {
      return { issues: [{ message: "expected the fields payload, id, queue and error" }] };
    }
    const checked = await payload["~standard"].validate(dead.payload);
    return checked.issues ? checked : { value: { ...dead, payload: checked.value } };
  };
  return Object.assign({ "~standard": { validate } }, { isDead: true });
}

/** @internal Adds the attributes with which a node reports a dead job. */
export function attributesOf(dead: Dead, given: Record<string, string> | undefined): DeadAttributes {
  const attributes = Object.assign(new DeadAttributes(), given);
  for (const name of ["id", "queue", "error"] as const) {
    if (dead[name]) attributes[`fastqueue.dead.${name}`] = dead[name];
  }
  return attributes;
}
