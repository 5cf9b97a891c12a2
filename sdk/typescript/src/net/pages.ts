import type { Http } from "./http.js";

/** Yields each page of a GET route that has a cursor. A page can be empty although more follow. */
export async function* pagesOf<Page>(http: Http, path: string, fields: Record<string, string>, expect: string): AsyncGenerator<Page> {
  const query = new URLSearchParams(fields);
  for (;;) {
    const page = await http.call<Page & { next?: string }>({ method: "GET", path: `${path}?${query}`, expect, isRead: true });
    yield page as Page;
    if (!page.next) return;
    query.set("after", page.next);
  }
}
