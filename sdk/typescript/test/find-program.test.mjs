import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { test } from "vitest";
import { findProgram } from "../dist/test-program.js";

test("only the script of pnpm is skipped", (t) => {
  const folder = mkdtempSync(join(tmpdir(), "find-program-"));
  const path = process.env.PATH;
  t.onTestFinished(() => {
    process.env.PATH = path;
    rmSync(folder, { recursive: true });
  });
  process.env.PATH = folder;
  const target = "global/node_modules/fastqueue-server-linux-amd64/bin/fastqueue";
  const [script, binary] = [join(folder, "fastqueue"), join(folder, target)];
  mkdirSync(dirname(binary), { recursive: true });
  writeFileSync(binary, "", { mode: 0o755 });

  writeFileSync(script, `#!/bin/sh\n"$basedir/${target}"   "$@"\nexit $?\n`, { mode: 0o755 });
  t.expect(findProgram("fastqueue")).toBe(binary);
  t.expect(findProgram(script)).toBe(binary);

  writeFileSync(script, `#!/bin/sh\n"$basedir/${target}" --own-flag "$@"\n`);
  t.expect(findProgram("fastqueue")).toBe("fastqueue");
  t.expect(findProgram(script)).toBe(script);
});
