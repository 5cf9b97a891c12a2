import { hostname } from "node:os";

/** The most that a node accepts. */
const maxNameBytes = 128;
const maxHostBytes = 100;
/** The length of a full Git hash. */
const maxReleaseBytes = 40;

/** Names this process for operators, such as "payments-1/4711@v1.2.3". */
export function workerName(): string {
  const release = (process.env.FASTQUEUE_RELEASE ?? "").replace(/[\p{Cc}\ufffd]/gu, "").trim();
  const suffix = `/${process.pid}${release && `@${endOf(release, maxReleaseBytes)}`}`;
  return cut(hostname(), Math.min(maxHostBytes, maxNameBytes - Buffer.byteLength(suffix))) + suffix;
}

function cut(text: string, maxBytes: number): string {
  const bytes = Buffer.alloc(maxBytes);
  return bytes.toString("utf8", 0, bytes.write(text));
}

/** The names of releases differ at their ends, as in "shop-worker:1.42.0". */
function endOf(text: string, maxBytes: number): string {
  return Buffer.from(text)
    .subarray(-maxBytes)
    .toString()
    .replace(/^\ufffd+/, "");
}
