// Key and certificate files as people save them.

import { execFileSync } from "node:child_process";
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import tls from "node:tls";
import { test } from "vitest";
import { forward, listen, newClient, newFolder, newQueue, node } from "./helpers.mjs";

const options = ["apiKeyFile", "caFile", "certFile"];

/** Returns a certificate, and a function that saves each option's file in the given way. */
function files(t) {
  const cwd = newFolder(t);
  const flags = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", `${flags} -keyout key -out cert`.split(" "), { cwd, stdio: "pipe" });
  const pem = readFileSync(join(cwd, "cert"), "utf8") + readFileSync(join(cwd, "key"), "utf8");
  const save = (option, change) => {
    writeFileSync(join(cwd, option), change(option === "apiKeyFile" ? `${node.apiKey}\n` : pem));
    return join(cwd, option);
  };
  return { pem, save };
}

test.for([
  ["a byte-order mark", options, (text) => `\ufeff${text}`],
  ["CRLF", options, (text) => text.replaceAll("\n", "\r\n")],
  ["no last line end", options, (text) => text.trimEnd()],
  ["a comment in Latin-1", ["caFile", "certFile"], (text) => Buffer.from(`# Zürich\n${text}`, "latin1")],
])("files with %s work", async ([, changed, change], t) => {
  const { pem, save } = files(t);
  const url = await listen(t, tls.createServer({ cert: pem, key: pem, ca: pem, requestCert: true }, forward()), "https");
  const paths = options.map((option) => [option, save(option, changed.includes(option) ? change : String)]);
  const { name } = await newQueue();
  const client = newClient({ url, ...Object.fromEntries(paths) });
  t.expect((await client.queue(name).details()).name).toBe(name);
});

test.for([
  ["UTF-16", options, (text) => Buffer.from(`\ufeff${text}`, "utf16le"), "as UTF-8, and not as UTF-16"],
  ["UTF-16 without a mark", options, (text) => Buffer.from(text, "utf16le"), "as UTF-8, and not as UTF-16"],
  ["indentation", ["caFile", "certFile"], (text) => text.replace(/^/gm, "  "), "without indentation"],
  ["joined parts", ["caFile", "certFile"], (text) => text.replace("-\n-", "--"), "on its own line"],
])("the error for %s names the file and the cause", ([, changed, change, cause], t) => {
  const { save } = files(t);
  for (const option of changed) {
    const path = save(option, change);
    t.expect(() => newClient({ [option]: path })).toThrow(path);
    t.expect(() => newClient({ [option]: path })).toThrow(cause);
    t.expect(() => newClient({ [option]: path })).not.toThrow(node.apiKey);
  }
});

test.for(options)("a huge or endless %s is refused", (option, t) => {
  const huge = join(newFolder(t), "dump.bin");
  writeFileSync(huge, "");
  truncateSync(huge, 2 ** 32);
  for (const path of [huge, "/dev/zero"]) t.expect(() => newClient({ [option]: path })).toThrow(`${path} has more than 1 MiB`);
});

test("the last key stays if its file is replaced by a huge one", async (t) => {
  const apiKeyFile = files(t).save("apiKeyFile", String);
  const queue = newClient({ apiKeyFile }).queue((await newQueue()).name);
  writeFileSync(apiKeyFile, "x".repeat(2 << 20));
  t.expect((await queue.details()).name).toBe(queue.name);
});
