const maxProgressBytes = 1024;
const headerBytes = 8;

/** The latest progress of a job in shared memory. A report costs no message, and arrives even if the job never yields. */
export class Progress {
  /** A version, which is odd during a write, and the length of the text. */
  readonly #header: Int32Array;
  readonly #text: Buffer;
  #taken = 0;

  constructor(readonly memory = new SharedArrayBuffer(headerBytes + maxProgressBytes)) {
    this.#header = new Int32Array(memory, 0, 2);
    this.#text = Buffer.from(memory, headerBytes);
  }

  write(text: string): void {
    Atomics.add(this.#header, 0, 1);
    Atomics.store(this.#header, 1, this.#text.write(cutProgress(text)));
    Atomics.add(this.#header, 0, 1);
  }

  /** Returns the text if it was written since the last call. */
  take(): string | undefined {
    for (let attempt = 0; attempt < 1000; attempt++) {
      const version = Atomics.load(this.#header, 0);
      if (version === this.#taken) return undefined;
      const text = this.#text.toString("utf8", 0, Atomics.load(this.#header, 1));
      if (version % 2 === 0 && Atomics.load(this.#header, 0) === version) {
        this.#taken = version;
        return text;
      }
    }
    return undefined;
  }
}

/** Returns the end of a text, as much as a node stores. */
export function cutProgress(text: string): string {
  if (3 * text.length <= maxProgressBytes) return text;
  const bytes = Buffer.from(text.slice(-maxProgressBytes));
  return bytes.toString("utf8", endOfCharacter(bytes, Math.max(0, bytes.length - maxProgressBytes)));
}

/** Moves a position in UTF-8 forward until it is between two characters. */
export function endOfCharacter(bytes: Buffer, position: number): number {
  while (((bytes[position] ?? 0) & 0xc0) === 0x80) position++;
  return position;
}

/** JavaScript can pass any value as the progress. An object without a text of its own becomes JSON. */
export function progressText(value: unknown): string {
  const text = String(value);
  try {
    return typeof value === "object" && text.includes("[object Object]") ? (JSON.stringify(value) ?? text) : text;
  } catch {
    return text; // a progress must not fail its job
  }
}
