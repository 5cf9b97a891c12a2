import { types } from "node:util";

/** An Observable does nothing before subscribe, and a query builder before execute. */
const startMethods = ["subscribe", "execute"];

/** Returns a warning if a returned value is work that nobody may have started. It calls no getter, proxy or method. */
export function describeLazy(value: unknown): string | undefined {
  for (let part = value; typeof part === "object" && part !== null && !types.isProxy(part); part = Object.getPrototypeOf(part)) {
    const method = startMethods.find((name) => typeof Object.getOwnPropertyDescriptor(part, name)?.value === "function");
    if (!method) continue;
    const advice = method === "subscribe" ? "Await lastValueFrom(observable)" : "Await query.execute()";
    return `It returns an object with the method ${method}, which FastQueue never calls, so its work may not be done. ${advice}.`;
  }
}
