import { types } from "node:util";

/** Returns those names that are methods of a value, without calling a getter or a proxy. */
function methodsOf(value: unknown, names: string[]): string[] {
  if (typeof value !== "object" || value === null || types.isProxy(value)) return [];
  const own = names.filter((name) => typeof Object.getOwnPropertyDescriptor(value, name)?.value === "function");
  return [...own, ...methodsOf(Object.getPrototypeOf(value), names)];
}

/**
 * Returns the error for a returned value that is work which nobody has started: an Observable, or a query builder.
 * An entity can have a method subscribe or execute, too, but it has data and none of their other methods.
 */
export function describeLazy(value: unknown): string | undefined {
  const [method] = methodsOf(value, ["subscribe", "execute"]);
  if (!method) return undefined;
  const hasData = Object.keys(value as object).some((name) => name !== method);
  if (hasData && methodsOf(value, ["pipe", "compile", "getQuery", "toSQL"]).length === 0) return undefined;
  const advice = method === "subscribe" ? "Await lastValueFrom(observable)" : "Await query.execute()";
  return `It returns an object with the method ${method}, which FastQueue never calls. ${advice}, or return nothing.`;
}
