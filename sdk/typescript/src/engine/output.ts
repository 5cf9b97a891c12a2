// Carries the text of job.output from a handler to the stream's thread, in bounded memory.

import { clearTimeout, performance, setTimeout } from "../clock.js";
import type { Output } from "../run-protocol.js";
import { endOfCharacter } from "./progress.js";

const maxBufferedBytes = 256 << 10;
/** A handler posts this much in one period, and buffers the rest. Each message counts as at least messageBytes. */
const periodBytes = 64 << 10;
const messageBytes = 1 << 10;
const periodMs = 100;

/** The newest output of a delivery that has not been passed on. Positions count bytes since the start of the run. */
export class OutputBuffer {
  end = 0;
  #start = 0;
  #text = "";

  get isEmpty(): boolean {
    return this.#start === this.end;
  }

  /** It trims only at twice its limit, so that each byte has a constant cost. */
  add({ Offset, Text }: Output): void {
    if (Offset > this.end) [this.#start, this.#text] = [Offset, ""];
    this.#text += Text;
    this.end = Offset + Buffer.byteLength(Text);
    if (this.end - this.#start > 2 * maxBufferedBytes) this.dropBefore(this.end - maxBufferedBytes);
  }

  dropBefore(position: number): void {
    if (position <= this.#start) return;
    const bytes = Buffer.from(this.#text);
    const cut = endOfCharacter(bytes, position - this.#start);
    this.#text = bytes.toString("utf8", cut);
    this.#start += cut;
  }

  /** Returns the oldest text, and keeps it. */
  peek(mostBytes = Infinity): Output | undefined {
    if (this.isEmpty) return undefined;
    this.dropBefore(this.end - maxBufferedBytes);
    if (this.end - this.#start <= mostBytes) return { Offset: this.#start, Text: this.#text };
    const bytes = Buffer.allocUnsafe(mostBytes);
    return { Offset: this.#start, Text: bytes.toString("utf8", 0, bytes.write(this.#text)) };
  }

  /** Drops the text of a `peek` that has arrived. */
  confirm({ Offset, Text }: Output): void {
    this.dropBefore(Offset + Buffer.byteLength(Text));
  }
}

/** Posts text at once if it can, because the handler may block the event loop next. */
export class OutputWriter {
  readonly #buffer = new OutputBuffer();
  readonly #post: (output: Output) => void;
  #periodEnd = 0;
  #posted = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(post: (output: Output) => void) {
    this.#post = post;
  }

  write(text: string): void {
    this.#buffer.add({ Offset: this.#buffer.end, Text: text.toWellFormed() });
    const now = performance.now();
    if (now >= this.#periodEnd) [this.#periodEnd, this.#posted] = [now + periodMs, 0];
    if (this.#posted < periodBytes) this.flush();
    else this.#timer ??= setTimeout(() => this.flush(), this.#periodEnd - now);
  }

  flush(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const output = this.#buffer.peek();
    if (!output) return;
    this.#posted += Math.max(messageBytes, this.#buffer.end - output.Offset);
    this.#buffer.confirm(output);
    this.#post(output);
  }
}
