/** In the options of `run`, a child that the timeout of its call cancels, or a signal that does not come in time. */
export const timedOut: unique symbol = Symbol.for("fastqueue.timedOut");
