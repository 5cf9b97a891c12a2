import { isAbsolute } from "node:path";
import { pathToFileURL } from "node:url";
import { invalid } from "./errors.js";
import { reasonOf } from "./reason.js";

/** The file URL or absolute path of a module, such as `new URL("./handler.js", import.meta.url)`. */
export type Module = string | { readonly href: string };

/** @internal */
export function isModule(value: unknown): value is Module {
  return typeof value === "string" || (typeof value === "object" && typeof Object(value).href === "string");
}

/** @internal A relative path could mean the folder of the caller or the working directory, so it is rejected. */
export function moduleUrl(module: Module): string {
  const text = typeof module === "string" ? module : module.href;
  if (isAbsolute(text)) return pathToFileURL(text).href;
  if (text.startsWith("file:") && URL.canParse(text)) return text;
  const advice = 'Write new URL("./handler.js", import.meta.url), or require.resolve("./handler.js") in CommonJS.';
  throw invalid(`The module "${text}" must be an absolute path or a file URL. ${advice}`);
}

/** @internal Returns a function that is given as such, or imports its module into this process. */
export async function functionOf<F>(given: unknown): Promise<F> {
  return isModule(given) ? (await importFunction<F>(moduleUrl(given))).default : (given as F);
}

/** @internal Returns the exports of a module, whose default one is a function. */
export async function importFunction<F>(url: string): Promise<{ default: F; queue?: unknown }> {
  let exports: { default?: unknown; queue?: unknown };
  try {
    exports = await import(/* webpackIgnore: true */ /* @vite-ignore */ url);
  } catch (error) {
    throw invalid(`The module ${url} cannot be imported: ${reasonOf(error)}`, "import_failed");
  }
  const inner = Object(exports.default); // module.exports of CommonJS
  const found = typeof inner === "function" ? inner : inner.default;
  if (typeof found === "function") return { default: found, queue: exports.queue ?? inner.queue };
  throw invalid(`The module ${url} has no function as its default export. Add export default, or set module.exports.`, "import_failed");
}
