// Finds the server that a test node runs.

import { accessSync, constants, readFileSync, statSync } from "node:fs";
import { createRequire } from "node:module";
import { delimiter, dirname, join, resolve } from "node:path";
import { VERSION } from "./version.js";

const architecture = process.arch === "x64" ? "amd64" : process.arch;
const serverPackage = `fastqueue-server-${process.platform}-${architecture}`;

/** @internal */
export const installAdvice: string =
  `Build the program with "go install ./cmd/fastqueue" in FastQueue's repository, and add it to PATH or give the option program. ` +
  (process.platform === "win32"
    ? "On Windows, run the tests in WSL 2 (docs/install.md)."
    : `Or download the server of a release, and run "npm install --save-dev ./${serverPackage}-${VERSION}.tgz" (docs/install.md).`);

/** @internal The PATH comes first. The server's package stands in only for the default name. */
export function findProgram(program: string): string {
  if (program !== "fastqueue") return behindPnpmScript(program) ?? program;
  const folders = (process.env.PATH ?? "/usr/bin:/bin").split(delimiter); // the default of spawn
  const found = folders.map((folder) => resolve(folder, program)).find(isExecutable);
  // pnpm puts a shell script there. Killing that script would leave the server running.
  if (found?.endsWith("/node_modules/.bin/fastqueue")) return packagedProgram(found) ?? program;
  if (found) return behindPnpmScript(found) ?? program;
  // In a workspace, or if this library is linked, only the working directory leads to the package.
  return packagedProgram(resolve("package.json")) ?? packagedProgram(String(import.meta.url)) ?? program;
}

/** Reads the binary's path from a script of pnpm. A global script has no package beside it. */
function behindPnpmScript(path: string): string | undefined {
  const call = /^"\$basedir(\/.*\/fastqueue-server-[\w-]+\/bin\/fastqueue)" +"\$@"$/m;
  try {
    if (statSync(path).size > 65536) return undefined;
    const target = call.exec(readFileSync(path, "utf8"))?.[1];
    return target && isExecutable(dirname(path) + target) ? dirname(path) + target : undefined;
  } catch {
    return undefined;
  }
}

function packagedProgram(importer: string): string | undefined {
  try {
    const manifest = createRequire(importer).resolve(`${serverPackage}/package.json`);
    return join(dirname(manifest), "bin", "fastqueue");
  } catch {
    return undefined;
  }
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return statSync(path).isFile();
  } catch {
    return false;
  }
}
