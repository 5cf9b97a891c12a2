// Walks the tree in which superjson notes the types of a value, so that each type can apply or fail by itself.

/** The type of a value with the types inside it, or only those. A key is a path with dots. */
export type TypeTree = [type: unknown, inner?: TypeTree] | { [path: string]: TypeTree };

type Convert = (part: unknown, type: unknown) => unknown;

const unescapedDot = /(?<=(?<!\\)(?:\\\\)*)\./;

/** Converts each part of the JSON that has a type, in place and from the inside. A part stays as it is if `convert` throws. */
export function convertParts(json: unknown, tree: TypeTree, convert: Convert): unknown {
  const top = { json };
  convertAt(top, ["json"], tree, convert);
  return top.json;
}

function convertAt(parent: unknown, path: string[], tree: TypeTree, convert: Convert): void {
  const [name = "", ...rest] = path;
  if (typeof parent !== "object" || parent === null || !Object.hasOwn(parent, name)) return;
  const parts = parent as Record<string, unknown>;
  try {
    if (rest.length > 0) {
      convertAt(parts[name], rest, tree, convert);
      return;
    }
    for (const [key, inner] of Object.entries(Array.isArray(tree) ? (tree[1] ?? {}) : tree)) {
      const names = key.split(unescapedDot).map((one) => one.replace(/\\(.)/g, "$1"));
      convertAt(parts[name], names, inner as TypeTree, convert);
    }
    if (Array.isArray(tree)) parts[name] = convert(parts[name], tree[0]);
  } catch {
    // The part no longer has its type, or it is a number that fails each read.
  }
}
