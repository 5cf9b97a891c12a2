// The JSON of each class of Temporal is a text, which the method from of that class reads.

export const temporalClasses = [
  "Duration",
  "Instant",
  "PlainDate",
  "PlainDateTime",
  "PlainMonthDay",
  "PlainTime",
  "PlainYearMonth",
  "ZonedDateTime",
] as const;

/** A time keeps its instant if the rules of its zone have changed since it was written. */
export function readTemporal(name: (typeof temporalClasses)[number], text: string): { toJSON(): string } {
  return name === "ZonedDateTime" ? Temporal[name].from(text, { offset: "use" }) : Temporal[name].from(text);
}

/** Returns the value of Temporal that has this JSON, or the JSON. The comparison keeps a time from being read as its date. */
export function asTemporal(json: unknown): unknown {
  if (typeof json !== "string") return json;
  for (const name of temporalClasses) {
    try {
      const value = readTemporal(name, json);
      if (value.toJSON() === json || (name === "Instant" && isIsoTime(json))) return value;
    } catch {
      // The text belongs to another class, or to none.
    }
  }
  return json;
}

/** Reports whether a text names an instant. Date would read other texts in the machine's zone, and take February 30 for a day in March. */
export function isIsoTime(text: string): boolean {
  try {
    return (
      /^[+-]?\d{4,6}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)$/.test(text) && Temporal.Instant.from(text).epochMilliseconds === Date.parse(text)
    );
  } catch {
    return false;
  }
}
