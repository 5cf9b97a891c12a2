// The JSON of each class of Temporal is a text, which the method from of that class reads.

/** The shape of a text decides its class, because PlainDate.from would also read a time, and drop all but its date. */
const shapes = {
  Duration: /^-?P[\dT]/,
  Instant: /^[+-]?\d+-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/,
  PlainDate: /^[+-]?\d+-\d\d-\d\d(\[u-ca=.*)?$/,
  PlainDateTime: /^[+-]?\d+-\d\d-\d\dT[\d:.]+(\[u-ca=.*)?$/,
  PlainMonthDay: /^(--)?\d\d-\d\d$/,
  PlainTime: /^\d\d:[\d:.]+$/,
  PlainYearMonth: /^[+-]?\d{4,6}-\d\d$/,
  ZonedDateTime: /^[+-]?\d+-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)\[/,
};

type TemporalClass = keyof typeof shapes;

export const temporalClasses = Object.keys(shapes) as TemporalClass[];

/** A time keeps its instant if the rules of its zone have changed since it was written. */
export function readTemporal(name: TemporalClass, text: string): object {
  if (name !== "ZonedDateTime") return Temporal[name].from(text);
  try {
    return Temporal[name].from(text); // The text has no seconds of an old offset, so only the zone knows them.
  } catch {
    return Temporal[name].from(text, { offset: "use" });
  }
}

/** Returns the value of Temporal that has this JSON, or else the JSON. */
export function asTemporal(json: unknown): unknown {
  if (typeof json !== "string") return json;
  const name = temporalClasses.find((one) => shapes[one].test(json));
  try {
    return name ? readTemporal(name, json) : json;
  } catch {
    return json;
  }
}

/** Reports whether a text names an instant. Date would read other texts in the machine's zone, and take February 30 for a day in March. */
export function isIsoTime(text: string): boolean {
  if (!shapes.Instant.test(text) || Number.isNaN(Date.parse(text))) return false;
  const day = text.slice(0, text.indexOf("T"));
  return new Date(day).toJSON().startsWith(day);
}
