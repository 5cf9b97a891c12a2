// JSON leaves out the getters of a class, although the type of a step's value still shows them. Saving their
// values could start queries or never end, so the step saves their names, and only a read of one fails.

import { types } from "node:util";
import { invalid } from "../errors.js";
import { fatal } from "../give-up.js";

export const gettersField = "$getters";

/** Returns the names of the getters that an object inherits from its classes. */
export function gettersOf(instance: object): string[] {
  const names = new Set<string>();
  let type = types.isProxy(instance) ? null : Object.getPrototypeOf(instance);
  for (; type && Object.getPrototypeOf(type); type = Object.getPrototypeOf(type)) {
    for (const [name, { get }] of Object.entries(Object.getOwnPropertyDescriptors(type))) {
      if (get && !Object.hasOwn(instance, name)) names.add(name);
    }
  }
  return [...names];
}

/** A handler that reads such a getter gives up, because each attempt would fail. */
export function withLostGetters({ [gettersField]: names, ...fields }: { [gettersField]: string[] }): object {
  const type = class Saved {}.prototype;
  for (const name of names) {
    Object.defineProperty(type, name, {
      get() {
        const advice = "Let the step return it as a field, and retry the job with redo if the step may run again.";
        const error = invalid(`A step has not saved "${name}", which is a getter of a class. ${advice}`, "invalid_value");
        throw Object.assign(error, { cause: fatal(error.message) });
      },
      set(value) {
        Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
      },
    });
  }
  return Object.setPrototypeOf(fields, type);
}
