import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

/** A process that forks without a pause must not hold up the caller. */
const maxRounds = 10;
const startField = 19;
const ticksPerSecond = 100;

/**
 * Kills the leader of a process group and what it has started. On Linux, that includes descendants in other groups.
 * All are stopped first, so that none forks or loses its parent during the search.
 */
export function killTree(leader: number): void {
  if (process.platform === "win32") {
    spawnSync("taskkill", ["/pid", String(leader), "/t", "/f"], { windowsHide: true });
    return;
  }
  if (leader !== process.pid) signal(-leader, "SIGSTOP");
  killDescendants(leader);
  signal(-leader, "SIGKILL");
}

/** Spares the leader. It finds nothing without /proc. */
export function killDescendants(leader: number): void {
  const found = new Set([leader]);
  for (let round = 0, before = 0; round < maxRounds && found.size > before; round++) {
    before = found.size;
    for (const pid of processIds()) {
      const [, parent, , session] = statusOf(pid).map(Number);
      if (found.has(pid) || !(found.has(parent ?? 0) || found.has(session ?? 0))) continue;
      found.add(pid);
      signal(pid, "SIGSTOP");
    }
  }
  found.delete(leader);
  for (const pid of found) signal(pid, "SIGKILL");
}

/** Reports whether a process still runs that this session leader has started since a value of process.uptime(). Needs /proc. */
export function hasStartedSince(uptime: number): boolean {
  const self = String(process.pid);
  const since = Number(statusOf(process.pid)[startField]) + Math.floor(uptime * ticksPerSecond);
  return processIds().some((pid) => {
    const { 0: state, 1: parent, 3: session, [startField]: start } = statusOf(pid);
    return (parent === self || session === self) && state !== "Z" && Number(start) >= since;
  });
}

/** Reports whether Ctrl-Z or SIGSTOP has suspended a process. It is always false without /proc. */
export function isSuspended(pid: number): boolean {
  return statusOf(pid)[0] === "T";
}

function processIds(): number[] {
  try {
    return readdirSync("/proc").map(Number).filter(Boolean);
  } catch {
    return [];
  }
}

/** Returns the state, parent, group, session and the other fields up to the start time. */
function statusOf(pid: number): string[] {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, "latin1");
    return text.slice(text.lastIndexOf(")") + 2).split(" ", startField + 1);
  } catch {
    return [];
  }
}

function signal(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(pid, name);
  } catch {
    // It has ended.
  }
}
