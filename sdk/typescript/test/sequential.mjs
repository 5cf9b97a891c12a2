import { test } from "vitest";

const inTurn = (register) => (name, body) => register(name, { concurrent: false }, body);

/** Declares a test that runs alone in its file, because it changes something global, such as timers or the environment. */
export const sequential = Object.assign(inTurn(test), { for: (cases) => inTurn(test.for(cases)) });
