// What the cluster stores of a value that has a schema.

import { deepStrictEqual } from "node:assert";
import { randomUUID } from "node:crypto";
import { test, vi } from "vitest";
import { z } from "zod";
import { App } from "../dist/index.js";
import { run } from "../dist/testing.js";
import { appWith, nothing } from "./app-helpers.mjs";
import { deliver } from "./deliver.mjs";

const cents = z.number().transform((dollars) => 100 * dollars);
const User = z.object({ email: z.string() });
const account = { email: "a", passwordHash: "secret" };

class Wrapped {
  #user;

  constructor(user) {
    this.#user = user;
  }

  get hash() {
    return this.#user.passwordHash;
  }
}

class Money {
  #currency;

  constructor(currency) {
    this.#currency = currency;
  }

  get currency() {
    return this.#currency;
  }
}

const Priced = z.object({ price: z.number(), currency: z.string().default("USD") });
const Expiring = z.object({ id: z.number(), until: z.number().optional() });
const Localized = User.extend({ language: z.string().default("en") });
const Email = User.transform(({ email }) => email);

function dropHashInPlace(user) {
  delete user.passwordHash;
  return user;
}

async function storedBody(target, data) {
  const { Send, Error: error } = await deliver((job) => job.send(target, data));
  if (error) throw new Error(error);
  return JSON.parse(Send[0].MessageBody);
}

const bodyFor = (payload, data) => storedBody(new App("a").define("b", { payload }), data);

test.for([
  [User, account, { email: "a" }],
  [z.object({ users: z.array(User), n: cents }), { users: [account], n: 1, token: "t" }, { users: [{ email: "a" }], n: 1 }],
  [z.map(z.number(), User), new Map([[1, account]]), [[1, { email: "a" }]]],
  [User.refine(async () => true), account, { email: "a" }],
  [Localized, account, { email: "a" }],
  [z.preprocess(dropHashInPlace, User.loose()), account, { email: "a" }],
  [z.preprocess(dropHashInPlace, User.loose()), { ...account, id: 1n }, { email: "a", id: "1" }],
  [User.loose(), account, account],
  [z.object({ a: z.number(), b: z.number().optional() }).transform(({ a, b = 0 }) => ({ a: a - b })), { a: 3, b: 1 }, { a: 3, b: 1 }],
  [User.transform(({ email }) => ({ to: email })), { email: "a" }, { email: "a" }],
  [User.transform(({ email }) => ({ to: email })), account, { email: "a" }],
  [z.object({ user: User.transform(({ email }) => email) }), { user: account }, { user: { email: "a" } }],
  [z.array(User).transform((users) => users.slice(1)), [account, account], [{ email: "a" }, { email: "a" }]],
  [
    z.object({ user: User, extra: z.any() }).transform((all) => Object.values(all)),
    { user: account, extra: { a: 1 } },
    { user: { email: "a" }, extra: { a: 1 } },
  ],
  [User.transform(async ({ email }) => email), account, { email: "a" }],
  [User.loose().transform((user) => JSON.stringify(user)), account, account],
  [z.any().transform((user) => structuredClone(user).email), account, account],
  [z.object({ nick: z.string().optional() }).transform(({ nick }) => nick ?? "anonymous"), account, {}],
  [z.custom((user) => user.email).transform((user) => new Wrapped(user)), account, account],
  [z.object({ user: z.unknown().transform((user) => new Wrapped(user)) }), { user: account, token: "t" }, { user: account }],
  [z.string().trim(), " a", " a"],
  [
    Priced.transform(({ currency }) => ({ price: new Money(currency) })),
    { price: 5, currency: "JPY", token: "t" },
    { price: 5, currency: "JPY" },
  ],
  [
    z.object({ token: z.string().optional() }).transform(({ token }) => ({ headers: new Headers(token && { token }) })),
    { token: "t", other: 1 },
    { token: "t" },
  ],
  [Expiring.transform(({ id, until }) => ({ id, isOver: until < Date.now() })), { id: 1, until: 1e15, token: "t" }, { id: 1, until: 1e15 }],
  [z.map(z.string(), Email), new Map([["k", account]]), [["k", { email: "a" }]]],
  [z.set(Email), new Set([account]), [{ email: "a" }]],
  [z.map(Email, z.number()), new Map([[account, 1]]), [[{ email: "a" }, 1]]],
  [Expiring.transform(({ id, until }) => ({ id: until < Date.now() ? 0 : id })), { id: 1, until: 1e15 }, { id: 1, until: 1e15 }],
  [z.union([z.looseObject({ other: z.string() }), Localized]), account, { email: "a" }],
  [User.loose().pipe(Localized), account, { email: "a" }],
  [z.preprocess((user) => ({ ...user }), Localized), account, { email: "a" }],
  [z.object({ user: z.object({}), n: cents }), { user: account, n: 1 }, { user: {}, n: 1 }],
  [z.any().transform((user) => ("nick" in user ? user.nick : "anonymous")), account, {}],
  [z.any().transform((user) => ({ wrapped: new Wrapped(user) })), account, account],
  [
    z.union([z.strictObject({ price: z.number() }), Priced]).transform(({ currency }) => ({ price: new Money(currency) })),
    { price: 5, currency: "JPY" },
    { price: 5, currency: "JPY" },
  ],
  [User.loose().transform(({ email, ...rest }) => ({ email, query: new URLSearchParams(rest) })), account, account],
  [z.record(z.string(), z.string()).transform((all) => ({ headers: new Headers(all) })), account, account],
  [User.loose().pipe(User.extend({ at: z.coerce.date() })), { ...account, at: 0 }, { email: "a", at: 0 }],
])("a payload has the fields that its schema reads: %#", async ([schema, data, body], { expect }) => {
  expect(await bodyFor(schema, data)).toEqual(body);
});

test("so have a result and a step, but a remote job can have a partial schema", async ({ expect }) => {
  const app = appWith();
  const sent = await app.job("a", { result: User }, () => account).send();
  await app.drain();
  expect(await app.client.queue(`${app.name}.a`).job(sent.id).result()).toEqual({ email: "a" });
  expect((await deliver((job) => job.step("s", () => account, { result: User }))).writes[0].Step.Value).toBe('{"email":"a"}');
  const remote = app.remote("b", { payload: User });
  expect(await storedBody(remote, account)).toEqual(account);
  await app.client.queue(remote.name).create();
  await remote.send(account);
  const read = vi.fn();
  await app.client.queue(remote.name).work((job) => read(job.data), { untilEmpty: true });
  expect(read).toHaveBeenCalledWith(account);
});

test.for([z.string().default(randomUUID), z.number().default(Date.now), z.date().default(() => new Date())])(
  "a generated default is stored, so each attempt gets the same one: %#",
  async (a, { expect }) => {
    expect(Object.keys(await bodyFor(z.object({ a, b: z.number() }), { b: 1, token: "t" }))).toEqual(["b", "a"]);
  },
);

test("a forwarded payload does not change again, and keeps its key", async ({ expect }) => {
  const app = new App("a");
  const options = { payload: z.object({ price: cents }), key: ({ price }) => `${price}`, ifExists: "once" };
  const next = app.job("next", options, nothing);
  const first = app.job("first", options, (job) => {
    if (job.turnId === job.id) return job.restart(job.data);
    job.send(next, job.data);
    job.send(next, Object.assign(job.data, { price: 7 }));
  });
  const { followUps } = await run(first, { price: 12.5 });
  expect(followUps).toMatchObject([12.5, 7].map((price) => ({ data: { price }, key: `${price}` })));
  await expect(bodyFor(cents, 12.5)).rejects.toThrow("would change a forwarded payload once more");
});

test("a schema reads the types that it wants from plain JSON", async ({ expect }) => {
  const result = z.object({ at: z.date(), text: z.string(), sums: z.map(z.string(), z.bigint()) });
  const at = new Date(7);
  const Steps = [{ Kind: "signal", Name: "s", Value: JSON.stringify({ at, text: at, sums: [["a", "1"]] }) }];
  const read = vi.fn();
  await deliver(async (job) => read(await job.waitFor("s", 1, { result })), { Steps });
  expect(read).toHaveBeenCalledWith({ at, text: at.toISOString(), sums: new Map([["a", 1n]]) });
});

test("a schema for the text of a Date still gets that text", async ({ expect }) => {
  const { result } = await run((job) => job.step("s", () => new Date(7), { result: z.iso.datetime() }), 1);
  expect(result).toBe(new Date(7).toISOString());
});

test.for(["test", new Date(7).toISOString(), [1]])("a wrong value does not pass as another type: %#", async (a, { expect }) => {
  await expect(bodyFor(z.object({ a: z.object({}) }), { a })).rejects.toThrow("a: Invalid input: expected object");
});

test("a result that its schema cannot restore is refused", async ({ expect }) => {
  const { state, error } = await run(new App("a").job("b", { result: z.any() }, () => new Set([1])));
  expect([state, error.message]).toEqual(["dead", expect.stringContaining("contains a Set")]);
});

test.for([
  [{ a: [1.5, { b: null }], c: ["x"] }],
  [{ a: undefined }],
  [{ a: () => 1, b: Symbol("b") }],
  [{ a: [-0] }],
  [[() => 1]],
  [{ [Symbol("a")]: 1 }],
  [Object.assign(["a"], { extra: 1 })],
  [Object.assign(["a"], { toJSON: () => "b" })],
])("the schema checks what the reader will get of %o", async ([data], t) => {
  const inputs = [];
  await bodyFor(
    z.any().refine((input) => inputs.push(input)),
    data,
  );
  deepStrictEqual(inputs[0], JSON.parse(JSON.stringify(data)));
  t.expect(inputs[0]).not.toBe(data);
});

test("a schema that changes its input leaves the sender's value alone", async (t) => {
  const data = { names: ["b", "a"] };
  await bodyFor(z.object({ names: z.any().transform((names) => names.sort()) }), data);
  t.expect(data).toEqual({ names: ["b", "a"] });
});
