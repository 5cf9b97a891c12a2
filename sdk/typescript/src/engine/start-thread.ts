import { Worker } from "node:worker_threads";

const preload = /^"?(-r|--require|--import|--loader|--experimental[-_]loader)\b/;
/** Under Yarn Plug'n'Play, the thread finds its files only with these two. */
const yarnFile = /\.pnp\.(c?js|loader\.mjs)"?$/;

/** These choose the program, or open a port that the worker has. */
const notForChild = /^"?(-[eipc]|-pe|--(eval|print|interactive|check|run|input[-_]type|(inspect|debug|watch|test)[\w-]*))($|[="\s])/;

const ignore = (): void => {};

/** Starts a thread without the preloads of the application, which would open their ports and exporters again. */
export function startThread(entry: string): Worker {
  // A thread is piped to the standard error. console.warn then crashes the process if the reader has gone, as tee has after Ctrl-C.
  process.stderr.off("error", ignore).on("error", ignore);
  const quoted = process.execArgv.map((word) => `"${word.replace(/["\\]/g, "\\$&")}"`);
  const inherited = flagsOfVariable();
  let flags = [
    ...inherited.filter((flag) => (preload.test(flag) ? yarnFile.test(flag) : !/^"?--input[-_]type/.test(flag))),
    ...flagsOf(quoted).filter((flag) => preload.test(flag) && yarnFile.test(flag)),
  ];
  for (;;) {
    try {
      const env = { ...process.env, NODE_OPTIONS: flags.join(" ") };
      return new Worker(new URL(entry, import.meta.url), { execArgv: [], env, name: "fastqueue" });
    } catch (error) {
      // A thread rejects flags for the whole process, such as --use-openssl-ca. They apply to it anyway.
      const { code, message } = error as NodeJS.ErrnoException;
      const allowed = flags.filter((flag) => !message.includes(` ${/[\w.-]+/.exec(flag)}`));
      if (code !== "ERR_WORKER_INVALID_EXEC_ARGV" || allowed.length === flags.length) throw error;
      flags = allowed;
    }
  }
}

/** Returns the flags of this process that a child process needs, too, such as loaders and limits. */
export function flagsOfChild(): { execArgv: string[]; NODE_OPTIONS: string } {
  let isKept = true;
  const execArgv = process.execArgv.filter((word) => {
    if (word.startsWith("-")) isKept = !notForChild.test(word);
    return isKept;
  });
  const inherited = flagsOfVariable().filter((flag) => !notForChild.test(flag));
  return { execArgv, NODE_OPTIONS: inherited.join(" ") };
}

function flagsOfVariable(): string[] {
  return flagsOf(process.env.NODE_OPTIONS?.match(/(?:"(?:\\.|[^"\\])*"|[^ "])+/g) ?? []);
}

/** Joins each flag with its value. */
function flagsOf(words: string[]): string[] {
  const flags: string[] = [];
  for (const word of words) flags.push(/^"?-/.test(word) ? word : `${flags.pop() ?? ""} ${word}`);
  return flags;
}
