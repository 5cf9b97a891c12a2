// A file without a name that a worker shares with one child. It holds an ending that does not fit into
// the pipe of a blocked worker, so that a kill of the child does not lose it.

import { randomUUID } from "node:crypto";
import { closeSync, ftruncateSync, openSync, readFileSync, unlinkSync, writeSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type LastWords, spillFd } from "./child-protocol.js";

/** Returns undefined without a writable temporary folder. */
export function openSpill(): number | undefined {
  let fd: number | undefined;
  try {
    const path = join(tmpdir(), `fastqueue-${randomUUID()}`);
    fd = openSync(path, "wx+", 0o600);
    unlinkSync(path);
  } catch {
    // Children work without it.
  }
  return fd;
}

/** Replaces the content, in the child. The shared file offset stays at 0 for the worker. */
export function writeSpill(words: LastWords): void {
  try {
    ftruncateSync(spillFd);
    writeSync(spillFd, JSON.stringify(words), 0);
  } catch {
    // The worker has no file, or the disk is full. The ending is still on its usual way.
  }
}

/** Closes the file, and returns its content. */
export function closeSpill(fd: number | undefined): string {
  if (fd === undefined) return "";
  try {
    try {
      return readFileSync(fd, "utf8");
    } finally {
      closeSync(fd);
    }
  } catch {
    return "";
  }
}
