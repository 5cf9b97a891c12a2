// Values of Temporal hide their fields, and several texts can mean the same value.

import { test } from "vitest";
import { z } from "zod";
import { Codec } from "../dist/values/codec.js";

const day = Temporal.PlainDate.from("2030-03-01");
const instant = Temporal.Instant.from("2030-03-01T00:00Z");
const Day = z.instanceof(Temporal.PlainDate);
const payloads = (schema) => new Codec("payload", false, schema);

test("a field that a schema turns into another day is stored", ({ expect }) => {
  const schema = z
    .object({ due: Day, grace: z.number().optional() })
    .transform(({ due, grace = 0 }) => ({ due: due.add({ days: grace }) }));
  expect(payloads(schema).encode({ due: day, grace: 14 }).text).toBe('{"due":"2030-03-01","grace":14}');
});

test("a default from the clock is stored", ({ expect }) => {
  const schema = z.object({ on: Day.default(() => Temporal.Now.plainDateISO()) });
  expect(JSON.parse(payloads(schema).encode({}).text)).toHaveProperty("on");
});

test("a forwarded payload has the day that the handler has set", ({ expect }) => {
  const codec = payloads(z.object({ due: Day, price: z.number().transform((dollars) => 100 * dollars) }));
  const { text, types } = codec.encode({ due: day, price: 2 });
  const data = codec.decode(text, types);
  data.due = day.add({ months: 1 });
  expect(JSON.parse(codec.encode(data).text).due).toBe("2030-04-01");
});

test("a schema restores Temporal in a result and in the payload of another language", ({ expect }) => {
  const schema = z.object({ at: z.instanceof(Temporal.Instant), days: z.set(Day) });
  const results = new Codec("result", false, schema);
  const { text, types } = results.encode({ at: instant, days: new Set([day]) });
  expect(types).toBeUndefined();
  for (const { at, days } of [results.decode(text), payloads(schema).decode('{"at":"2030-03-01T01:00:00+01:00","days":["2030-03-01"]}')]) {
    expect([at.equals(instant), [...days].map(String)]).toEqual([true, ["2030-03-01"]]);
  }
  expect(() => payloads(Day).decode('"2030-03-01T23:00:00"')).toThrow("does not match its schema");
});

test("a time keeps its instant if its zone has got other rules", ({ expect }) => {
  const { types } = payloads().encode(instant.toZonedDateTimeISO("America/Mexico_City"));
  const read = payloads().decode('"2030-07-01T09:00:00-05:00[America/Mexico_City]"', types);
  expect(read.toInstant().toString()).toBe("2030-07-01T14:00:00Z");
});

test("a schema that changes its input in place does so once while types are restored", ({ expect }) => {
  const inCents = (order) => Object.assign(order, { price: 100 * order.price });
  const schema = z.preprocess(inCents, z.object({ price: z.number(), days: z.set(Day) }));
  expect(payloads(schema).decode('{"price":2,"days":["2030-03-01"]}').price).toBe(200);
});

test.for([
  [new Date(0), "2030-03-01T09:00:00+01:00", "2030-03-01T08:00:00.000Z"],
  [instant, "2030-03-01T09:00:00.000Z", "2030-03-01T09:00:00Z"],
  [Temporal.PlainTime.from("09:00"), "10:30", "10:30:00"],
  [instant.toZonedDateTimeISO("Europe/Berlin"), "2030-07-01T09:00+02:00[Europe/Berlin]", "2030-07-01T09:00:00+02:00[Europe/Berlin]"],
])("an edited time keeps its type in another spelling: %#", ([value, edited, json], { expect }) => {
  const { at } = payloads().decode(JSON.stringify({ at: edited }), payloads().encode({ at: value }).types);
  expect([at.constructor, at.toJSON()]).toEqual([value.constructor, json]);
});

test.for([
  ["PlainDateTime", "2030-03-01T09:00:00.120450"],
  ["PlainDateTime", "2030-03-01T09:00"],
  ["PlainTime", "09:00"],
  ["ZonedDateTime", "2030-07-01T09:00+02:00[Europe/Berlin]"],
  ["Duration", "PT0.50S"],
  ["PlainMonthDay", "--02-29"],
  ["PlainYearMonth", "2030-03"],
])("a schema reads a %s as Python or Java writes it: %s", ([name, text], { expect }) => {
  expect(String(payloads(z.instanceof(Temporal[name])).decode(JSON.stringify(text)))).toBe(String(Temporal[name].from(text)));
});

test("a time keeps its instant if the offset of its zone has seconds", ({ expect }) => {
  const time = Temporal.ZonedDateTime.from("1970-01-01T12:00[Africa/Monrovia]");
  const { text, types } = payloads().encode(time);
  expect(payloads().decode(text, types).epochMilliseconds).toBe(time.epochMilliseconds);
});
